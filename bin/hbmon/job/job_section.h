/*
 * The [job NAME] sections of hbmon.conf(5).
 */
#ifndef HBMON_JOB_JOB_SECTION_H
#define HBMON_JOB_JOB_SECTION_H

#include <stddef.h>

#include "base/assert.h"
#include "bin/hbmon/event/subject_labels.h"

/* The values of a [job] section. */
struct job_settings {
	struct subject_labels labels;
	const char *schedule; /* a cron expression; NULL if every_ms is set */
	const char *time_zone; /* NULL for the host's zone */
	uint64_t every_ms; /* 0 if schedule is set */
	uint64_t grace_ms;
	uint64_t deadline_ms; /* replaces grace_ms; 0 for none */
	uint64_t max_run_ms; /* 0 for the default */
	uint64_t fall;
	const char *ping_id; /* a secret; NULL if the job does not report over HTTP */
	int ping_needs_post;
};

static_assert(offsetof(struct job_settings, labels) == 0, "shared options use its offsets");

extern const struct config_section_type job_section;

#endif
