/*
 * The option tables of an imaginary daemon with two verbs, for the tests of configuration files.
 */
#ifndef UNIT_DEMO_DAEMON_H
#define UNIT_DEMO_DAEMON_H

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cli/opt.h"
#include "daemon/config_sections.h"
#include "daemon/options.h"

struct demo_config {
	const char *name, *hook, *key_file;
	struct opt_texts listen, methods;
	uint64_t slots, every_ms;
	int is_insecure;
	struct daemon_options daemon;
};

static const struct demo_config demo_defaults = { .name = "default", .slots = 8 };

static inline const char *demo_validate_method(const char *text)
{
	return strchr(text, '=') == NULL ? "expected NAME=COMMAND" : NULL;
}

/* The values of a [task NAME] section. */
struct demo_task {
	const char *hook, *token;
	struct opt_texts methods;
	uint64_t slots, every_ms;
	int is_loud;
};

static const struct demo_task demo_task_defaults = { .slots = 8, .is_loud = 1 };

/* clang-format off */
#define DEMO_BIND(kind, member) OPT_BIND(kind, struct demo_config, member)

static const struct opt demo_serve_options[] = {
	{ .name = "name", DEMO_BIND(OPT_TEXT, name), .argument = "NAME" },
	{ .name = "hook", DEMO_BIND(OPT_TEXT, hook), .argument = "COMMAND",
	  .is_reloadable = true },
	{ .name = "key-file", DEMO_BIND(OPT_TEXT, key_file), .argument = "FILE",
	  .hint = OPT_HINT_FILE, .is_reloadable = true },
	{ .name = "insecure", DEMO_BIND(OPT_FLAG, is_insecure), .value = 1,
	  .conflicts = "key-file" },
	{ .name = "listen", DEMO_BIND(OPT_TEXTS, listen), .argument = "ADDRESS" },
	{ .name = "method", DEMO_BIND(OPT_TEXTS, methods), .argument = "NAME=COMMAND",
	  .max = OPT_TEXTS_CAPACITY, .validate = demo_validate_method, .is_reloadable = true },
	{ .name = "slots", DEMO_BIND(OPT_NUMBER, slots), .argument = "N", .min = 1, .max = 100,
	  .is_reloadable = true },
	DAEMON_OPTIONS(struct demo_config, daemon),
	{ .name = NULL },
};

static const struct opt demo_recover_options[] = {
	{ .name = "slots", DEMO_BIND(OPT_NUMBER, slots), .argument = "N", .min = 1, .max = 100 },
	{ .name = "every", DEMO_BIND(OPT_DURATION, every_ms), .argument = "TIME", .max = 1000 },
	{ .name = NULL },
};

#define DEMO_TASK_BIND(kind, member) OPT_BIND(kind, struct demo_task, member)

static const struct opt demo_task_options[] = {
	{ .name = "hook", DEMO_TASK_BIND(OPT_TEXT, hook), .argument = "COMMAND" },
	{ .name = "token", DEMO_TASK_BIND(OPT_TEXT, token), .argument = "NAME=SECRET",
	  .validate = demo_validate_method },
	{ .name = "method", DEMO_TASK_BIND(OPT_TEXTS, methods), .argument = "NAME=COMMAND",
	  .max = 2, .validate = demo_validate_method },
	{ .name = "slots", DEMO_TASK_BIND(OPT_NUMBER, slots), .argument = "N", .min = 1,
	  .max = 100 },
	{ .name = "every", DEMO_TASK_BIND(OPT_DURATION, every_ms), .argument = "TIME", .min = 1,
	  .max = 1000, .conflicts = "hook" },
	{ .name = "loud", DEMO_TASK_BIND(OPT_FLAG, is_loud), .value = 1 },
	{ .name = NULL },
};
/* clang-format on */

static const struct config_section_type demo_task_section = {
	.name = "task",
	.options = demo_task_options,
	.defaults = &demo_task_defaults,
	.size = sizeof(struct demo_task),
	.secrets = "token",
};

static const struct config_section_type *const demo_section_types[] = { &demo_task_section, NULL };

static struct demo_config demo_command_line;

static const struct opt_verb demo_serve = {
	.name = "serve",
	.operands = "",
	.options = demo_serve_options,
	.config = &demo_command_line,
};

static const struct opt_verb demo_recover = { .name = "recover", .options = demo_recover_options };
static const struct opt_verb *const demo_siblings[] = { &demo_recover, NULL };

/* Reset demo_command_line and parse words, which are separated by spaces, into it. */
static inline struct opt_operands demo_parse(const char *words)
{
	static char text[4096], *argv[32];
	struct opt_operands operands = { .count = 0 };
	char *rest = text, *word;
	int argc = 0;

	(void)snprintf(text, sizeof(text), "%s", words);
	while ((word = strtok_r(rest, " ", &rest)) != NULL)
		argv[argc++] = word;
	argv[argc] = NULL;
	demo_command_line = demo_defaults;
	if (opt_parse(&demo_serve, argc, argv, &operands, NULL) != EXIT_YES)
		abort();
	return operands;
}

#endif
