/*
 * Defines the command-line options that the verbs of `once` with a command share, such as those
 * for retries and time limits.
 */
#ifndef ONCE_VERBS_COMMAND_OPTIONS_H
#define ONCE_VERBS_COMMAND_OPTIONS_H

#include "cli/opt.h"
#include "cli/opt_value.h"
#include "core/kv/request/limit.h"
#include "bin/once/command/command.h"

/* Option table rows for a struct `config` whose member `command` is a struct command_options. */
#define RETRY_OPTIONS(config, retries_note) \
	OPT_NUMBER("retries", 0, config, command.retries, "N", 0, 1000, \
		   "retry a failed command up to N times (" retries_note ")"), \
		OPT_SECONDS("retry-delay", 0, config, command.retry_delay_ms, "TIME", 0, \
			    (uint64_t)1 << 40, \
			    "delay before the first retry, doubled for each further one " \
			    "(default: 1s)"), \
		OPT_SECONDS("retry-max-delay", 0, config, command.retry_max_ms, "TIME", 0, \
			    (uint64_t)1 << 40, \
			    "longest delay (default: 1m); if it equals --retry-delay, " \
			    "the pause is fixed"), \
		OPT_TEXT("retry-on", 0, config, command.retry_on, "STATUS,...", \
			 "retry only after these exit statuses", \
			 .validate = command_validate_statuses), \
		OPT_TEXTS("retry-if-output", 0, config, command.retry_texts, "TEXT", \
			  "retry only if the end of the output has TEXT, ignoring case; " \
			  "may be repeated; once try also retries a timeout", \
			  .validate = opt_validate_not_empty), \
		OPT_SECONDS("time-limit", 0, config, command.limit_ms, "TIME", 1, \
			    (uint64_t)1 << 40, \
			    "terminate an attempt after this long, with status 124")

/* The same, and the rows for a command whose result is stored. */
#define RECORDING_OPTIONS(config) \
	RETRY_OPTIONS(config, "default: 0"), \
		OPT_TEXT("on-crash", 0, config, command.on_crash, "POLICY", \
			 "what to do if the outcome of the previous attempt is unknown: refuse " \
			 "(default), rerun or ask:COMMAND", \
			 .validate = command_validate_policy, .choices = command_policies), \
		OPT_SIZE("max-out", 0, config, command.output_max, "SIZE", 0, 700 << 10, \
			 "maximum size of each stored output (default: 256K; 0: store none)")

/* The same, and the rows for a single command, which gets standard input. */
#define COMMAND_OPTIONS(config) \
	RECORDING_OPTIONS(config), \
		OPT_FLAG("stdin", 0, config, command.reads_input, \
			 "read all of standard input first, and compare it like an argument"), \
		OPT_CHOICE("crash-at", 0, config, command.crash_at, "STEP", \
			   ((const char *const[]){ "nowhere", "leased", "claimed", "running", \
						   "ran", "kept", NULL }), \
			   "for tests: crash here", .is_hidden = true)

/* Rows for the members kept_ms, match and lost_ms of a verb that claims keys. */
#define KEEP_FOR_OPTION(config, help) \
	OPT_DURATION("keep-for", 0, config, kept_ms, "TIME", 0, (uint64_t)LIMIT_LEASE_S * 1000, \
		     help)
#define MATCH_OPTION(config) \
	OPT_TEXT("match", 0, config, match, "TEXT", \
		 "text that must match the first call's, in addition to the command")
#define LOST_AFTER_OPTION(config) \
	OPT_DURATION("lost-after", 0, config, lost_ms, "TIME", 1000, (uint64_t)1 << 40, \
		     "time until an unresponsive run counts as crashed (default: 15s)")

#endif
