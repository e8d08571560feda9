/*
 * The options that every daemon has.
 *
 *	struct serve_config { struct daemon_options daemon; ... };
 *	static const struct opt options[] = {
 *		DAEMON_OPTIONS(offsetof(struct serve_config, daemon)),
 *		...
 *	};
 */
#ifndef DAEMON_OPTIONS_H
#define DAEMON_OPTIONS_H

#include <stddef.h>

#include "cli/opt.h"

struct daemon_options {
	const char *config; /* --config; NULL: /etc/holdfast/TOOL.conf, if it exists */
	int is_check; /* --check-config */
	int log_format; /* --log-format: an enum daemon_log_format */
	const char *metrics; /* --metrics; NULL: no separate metrics address */
	int ready_fd; /* --ready-fd; 0: none */
};

/* The arguments of --log-format, in the order of enum daemon_log_format. */
extern const char *const daemon_options_log_formats[];

/* Option table rows for the struct daemon_options at offset `at` of the verb's config. */
/* clang-format off */
#define DAEMON_OPTIONS(at) \
	{ .name = "config", .kind = OPT_TEXT, .argument = "FILE", .hint = OPT_HINT_FILE, \
	  .offset = (at) + offsetof(struct daemon_options, config), .is_command_line_only = true, \
	  .help = "read settings from FILE instead of the file in /etc/holdfast" }, \
	{ .name = "check-config", .kind = OPT_FLAG, .value = 1, .is_command_line_only = true, \
	  .offset = (at) + offsetof(struct daemon_options, is_check), \
	  .help = "validate the configuration and exit" }, \
	{ .name = "log-format", .kind = OPT_CHOICE, .argument = "FORMAT", \
	  .choices = daemon_options_log_formats, .is_reloadable = true, \
	  .offset = (at) + offsetof(struct daemon_options, log_format), \
	  .help = "log format: text (default) or json" }, \
	{ .name = "metrics", .kind = OPT_TEXT, .argument = "ADDRESS", \
	  .offset = (at) + offsetof(struct daemon_options, metrics), \
	  .help = "serve /metrics, /livez and /readyz at this address, without a key" }, \
	{ .name = "ready-fd", .kind = OPT_FD, .argument = "FD", \
	  .offset = (at) + offsetof(struct daemon_options, ready_fd), \
	  .help = "write a newline to FD and close it when the daemon is ready" }
/* clang-format on */

#endif
