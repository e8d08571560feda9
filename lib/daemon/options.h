/*
 * The options that every daemon has.
 *
 *	struct serve_config { struct daemon_options daemon; ... };
 *	static const struct opt options[] = {
 *		DAEMON_OPTIONS(struct serve_config, daemon),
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

/* Option table rows for `field`, a struct daemon_options in `type`. */
/* clang-format off */
#define DAEMON_OPTIONS(type, field) \
	{ .name = "config", OPT_BIND(OPT_TEXT, type, field.config), .argument = "FILE", \
	  .hint = OPT_HINT_FILE, .is_command_line_only = true, \
	  .help = "read settings from FILE instead of the file in /etc/holdfast" }, \
	{ .name = "check-config", OPT_BIND(OPT_FLAG, type, field.is_check), .value = 1, \
	  .is_command_line_only = true, \
	  .help = "validate the configuration and exit" }, \
	{ .name = "log-format", OPT_BIND(OPT_CHOICE, type, field.log_format), \
	  .argument = "FORMAT", .choices = daemon_options_log_formats, .is_reloadable = true, \
	  .help = "log format: text (default) or json" }, \
	{ .name = "metrics", OPT_BIND(OPT_TEXT, type, field.metrics), .argument = "ADDRESS", \
	  .help = "serve /metrics, /livez and /readyz at this address, without a key" }, \
	{ .name = "ready-fd", OPT_BIND(OPT_FD, type, field.ready_fd), .argument = "FD", \
	  .help = "write a newline to FD and close it when the daemon is ready" }
/* clang-format on */

#endif
