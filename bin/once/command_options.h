/*
 * The options that once run and once step share.
 */
#ifndef ONCE_COMMAND_OPTIONS_H
#define ONCE_COMMAND_OPTIONS_H

#include "cli/opt.h"
#include "engine/once/command.h"

/* Option table rows for a struct `config` whose member `command` is a struct command_options. */
/* clang-format off */
#define COMMAND_OPTIONS(config) \
	{ .name = "retries", .kind = OPT_NUMBER, .argument = "N", .max = 1000, \
	  .offset = offsetof(struct config, command.retries), \
	  .help = "retry a failed command up to N times (default: 0)" }, \
	{ .name = "retry-delay", .kind = OPT_DURATION, .argument = "TIME", \
	  .max = (uint64_t)1 << 40, .offset = offsetof(struct config, command.retry_delay_ms), \
	  .help = "delay before the first retry, doubled for each further one (default: 1s)" }, \
	{ .name = "retry-on", .kind = OPT_TEXT, .argument = "STATUS,...", \
	  .validate = command_validate_statuses, \
	  .offset = offsetof(struct config, command.retry_on), \
	  .help = "retry only after these exit statuses" }, \
	{ .name = "time-limit", .kind = OPT_DURATION, .argument = "TIME", .min = 1, \
	  .max = (uint64_t)1 << 40, .offset = offsetof(struct config, command.limit_ms), \
	  .help = "terminate an attempt after this long, with status 124" }, \
	{ .name = "on-crash", .kind = OPT_TEXT, .argument = "POLICY", \
	  .validate = command_validate_policy, .choices = command_policies, \
	  .offset = offsetof(struct config, command.on_crash), \
	  .help = "what to do if the outcome of the previous attempt is unknown: refuse " \
		  "(default), rerun or ask:COMMAND" }, \
	{ .name = "stdin", .kind = OPT_FLAG, .value = 1, \
	  .offset = offsetof(struct config, command.reads_input), \
	  .help = "read all of standard input first, and compare it like an argument" }, \
	{ .name = "max-out", .kind = OPT_SIZE, .argument = "SIZE", .max = 700 << 10, \
	  .offset = offsetof(struct config, command.output_max), \
	  .help = "maximum size of each stored output (default: 256K; 0: store none)" }, \
	{ .name = "crash-at", .kind = OPT_CHOICE, .argument = "STEP", .is_hidden = true, \
	  .choices = (const char *const[]){ "nowhere", "leased", "claimed", "running", "ran", \
					      "kept", NULL }, \
	  .offset = offsetof(struct config, command.crash_at), .help = "for tests: crash here" }
/* clang-format on */

#endif
