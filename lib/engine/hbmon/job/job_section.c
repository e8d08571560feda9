/*
 * Defines the keys of a [job] section.
 */
#include "engine/hbmon/job/job_section.h"

#include "core/detect/job.h"

#include "base/banned.h"

#define TIME_MAX_MS ((uint64_t)INT32_MAX * 1000)

static const struct job_settings defaults = { .grace_ms = 3600000, .fall = 1 };

/* clang-format off */
static const struct opt options[] = {
	{ .name = "schedule", OPT_BIND(OPT_TEXT, struct job_settings, schedule), .argument = "CRON",
	  .conflicts = "every",
	  .help = "start times, as the five fields of a crontab line" },
	{ .name = "time-zone", OPT_BIND(OPT_TEXT, struct job_settings, time_zone),
	  .argument = "ZONE",
	  .help = "time zone of the schedule (default: that of the monitor)" },
	{ .name = "every", OPT_BIND(OPT_DURATION, struct job_settings, every_ms),
	  .argument = "TIME", .conflicts = "schedule", .min = 1000, .max = TIME_MAX_MS,
	  .help = "expected time between the starts of two runs" },
	{ .name = "grace", OPT_BIND(OPT_DURATION, struct job_settings, grace_ms),
	  .argument = "TIME", .min = 1, .max = TIME_MAX_MS,
	  .help = "grace period before a late run counts as missed (default: 1h)" },
	{ .name = "deadline", OPT_BIND(OPT_DURATION, struct job_settings, deadline_ms),
	  .argument = "TIME", .conflicts = "grace", .min = 1, .max = TIME_MAX_MS,
	  .help = "tolerate failed runs if one succeeds within this time after it is due" },
	{ .name = "max-run-time", OPT_BIND(OPT_DURATION, struct job_settings, max_run_ms),
	  .argument = "TIME", .min = 1, .max = TIME_MAX_MS,
	  .help = "time until a run counts as hung (default: until the next is overdue)" },
	{ .name = "fall", OPT_BIND(OPT_NUMBER, struct job_settings, fall), .argument = "N",
	  .conflicts = "deadline", .min = 1, .max = JOB_FALL_MAX,
	  .help = "report down after N consecutive failures (default: 1)" },
	{ .name = "ping-id", OPT_BIND(OPT_TEXT, struct job_settings, ping_id), .argument = "ID",
	  .help = "secret part of the URL for reports over HTTP" },
	{ .name = "ping-post-only", OPT_BIND(OPT_FLAG, struct job_settings, ping_needs_post),
	  .value = 1,
	  .help = "refuse reports over HTTP that use GET" },
	SUBJECT_LABEL_OPTIONS,
	SUBJECT_DEPENDS_ON_OPTION,
	{ .name = NULL },
};
/* clang-format on */

const struct config_section_type job_section = {
	.name = "job",
	.options = options,
	.defaults = &defaults,
	.size = sizeof(struct job_settings),
	.secrets = "ping-id",
};
