/*
 * hbmon until: repeat a command until it succeeds.
 */
#include "bin/hbmon/live/until.h"

#include "os/log.h"
#include "process/shell.h"
#include "bin/hbmon/verbs/verbs.h"

#include "base/banned.h"

enum {
	DAY_MS = 24 * 60 * 60 * 1000
};

static struct until_options until_config = { .wait_ms = 60000, .interval_ms = 1000 };

static const struct opt options[] = {
	OPT_SECONDS("wait", 'w', until_options, wait_ms, "TIME", 1, 365 * (uint64_t)DAY_MS,
		    "give up after this time, with status 1 (default: 1m)"),
	OPT_SECONDS("interval", 0, until_options, interval_ms, "TIME", 10, DAY_MS,
		    "pause after a failed check (default: 1s)"),
	GIVE_UP_OPTIONS(until_options),
	OPT_TEXT("command", 'c', until_options, shell_text, "TEXT", "run TEXT with bash -uc",
		 .is_command = true),
	{ .name = NULL },
};

/* Return why the command line does not specify exactly one check, or NULL if it does. */
static const char *find_mistake(const char *shell_text, struct opt_operands operands)
{
	const char *command = operands.count > 0 ? operands.items[0] : shell_text;

	if (command == NULL)
		return "missing command";
	if (operands.count > 0 && shell_text != NULL)
		return "-c cannot be used with operands";
	if (operands.count > 0 && operands.dashes_at != 0)
		return "expected -- before the first operand";
	return shell_text == NULL && shell_is_blank(command) ? "the command is empty" : NULL;
}

/* Reject the usual mistakes in a command line, and then repeat the command until it succeeds. */
static enum exit_code run(const void *config, struct opt_operands operands, struct out *out)
{
	struct until_options c = *(const struct until_options *)config;
	const char *mistake = find_mistake(c.shell_text, operands);
	struct err err;

	(void)out;
	if (mistake != NULL) {
		log_error_hint(mistake, "write hbmon until [--wait TIME] -- COMMAND, "
					"hbmon until -c 'TEXT', or hbmon wait URL");
		return EXIT_USAGE;
	}
	if (shell_check(SHELL_CONDITION, c.shell_text, &err) < 0) {
		log_error_cause(&err, "-c");
		return EXIT_USAGE;
	}
	if (shell_names_input_pipe(c.shell_text, operands.items)) {
		log_error_hint("cannot repeat input from a process substitution",
			       "move it inside, as in: -c 'CHECK <(PRODUCER)'");
		return EXIT_USAGE;
	}
	c.argv = operands.items;
	return until_run(&c);
}

const struct opt_verb until_verb = {
	.name = "until",
	.summary = "Wait until a command succeeds, and print its output.",
	.page = "hbmon-wait",
	.operands = "-- COMMAND [ARG...]",
	.operands_max = SIZE_MAX,
	.command_at = 1,
	.options = options,
	.config = &until_config,
	.run = run,
	.example = "hbmon until --wait 5m -- test -d /tmp\n",
};
