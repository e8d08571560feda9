/*
 * Defines the settings of a [job] section of hbmon.conf, which declares a periodic job.
 */
#include "bin/hbmon/job/job_section.h"

#include "core/detect/job.h"

#include "base/banned.h"

#define TIME_MAX_MS ((uint64_t)INT32_MAX * 1000)

static const struct job_settings defaults = { .grace_ms = 3600000, .fall = 1 };

static const struct opt options[] = {
	OPT_TEXT("schedule", 0, job_settings, schedule, "CRON",
		 "start times, as the five fields of a crontab line", .conflicts = "every"),
	OPT_TEXT("time-zone", 0, job_settings, time_zone, "ZONE",
		 "time zone of the schedule (default: that of the monitor)"),
	OPT_DURATION("every", 0, job_settings, every_ms, "TIME", 1000, TIME_MAX_MS,
		     "expected time between the starts of two runs", .conflicts = "schedule"),
	OPT_DURATION("grace", 0, job_settings, grace_ms, "TIME", 1, TIME_MAX_MS,
		     "grace period before a late run counts as missed (default: 1h)"),
	OPT_DURATION("deadline", 0, job_settings, deadline_ms, "TIME", 1, TIME_MAX_MS,
		     "tolerate failed runs if one succeeds within this time after it is due",
		     .conflicts = "grace"),
	OPT_DURATION("max-run-time", 0, job_settings, max_run_ms, "TIME", 1, TIME_MAX_MS,
		     "time until a run counts as hung (default: until the next is overdue)"),
	OPT_NUMBER("fall", 0, job_settings, fall, "N", 1, JOB_FALL_MAX,
		   "report down after N consecutive failures (default: 1)",
		   .conflicts = "deadline"),
	OPT_TEXT("ping-id", 0, job_settings, ping_id, "ID",
		 "secret part of the URL for reports over HTTP"),
	OPT_FLAG("ping-post-only", 0, job_settings, ping_needs_post,
		 "refuse reports over HTTP that use GET"),
	SUBJECT_LABEL_OPTIONS,
	SUBJECT_DEPENDS_ON_OPTION,
	{ .name = NULL },
};

const struct config_section_type job_section = {
	.name = "job",
	.options = options,
	.defaults = &defaults,
	.size = sizeof(struct job_settings),
	.secrets = "ping-id",
};
