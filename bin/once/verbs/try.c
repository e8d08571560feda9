/*
 * Defines and checks the command line of `once try`, which retries a failed command without an
 * idempotency key.
 *
 * A command line is refused if the user may have meant to give a key, as in `once try KEY --
 * COMMAND`, or to use "try" as the key. Such a user expects the command to run only once, but `once
 * try` would run it on every call.
 */
#include "bin/once/verbs/try.h"

#include "os/log.h"
#include "process/relay/input_relay.h"
#include "process/shell.h"
#include "bin/once/command/try.h"
#include "bin/once/verbs/command_options.h"

#include "base/banned.h"

struct try_config {
	struct command_options command; /* retries and retry_delay_ms are UINT64_MAX until set */
	const char *text, *output; /* NULL: none */
};

/*
 * Return whether the command line is valid, and log the first problem otherwise. c has the options
 * as given, where UINT64_MAX means not set, and o has them with their defaults.
 */
static bool check_usage(const struct try_config *c, const struct command_options *o,
			struct opt_operands operands)
{
	const char *command = c->text != NULL ? c->text : operands.items[0];
	const bool has_limit = o->limit_ms != 0 || o->idle_limit_ms != 0;
	const bool has_retries = c->command.retries != UINT64_MAX;
	const bool expects_retries = o->retry_on != NULL || o->retry_texts.count > 0 ||
				     c->command.retry_delay_ms != UINT64_MAX ||
				     o->retry_max_ms != UINT64_MAX;
	struct err err;

	/* dashes_at is 0 only if "--" precedes all operands. */
	if (operands.count > 0 && operands.dashes_at != 0)
		log_error_hint("try takes no key or other operand before --",
			       "write: once try --retries N -- COMMAND; "
			       "with a key: once --retries N KEY -- COMMAND");
	else if (!has_retries && expects_retries)
		log_error_hint("options such as --retry-on and --retry-delay need --retries",
			       "add the number of retries, as in --retries 5");
	else if (!has_retries && c->output == NULL && !has_limit)
		log_error_hint("try needs --retries, --time-limit, --idle-limit or --output",
			       "write: once try --retries 5 -- COMMAND; "
			       "for a key named try: once run try -- COMMAND");
	else if (command == NULL || command[0] == '\0')
		log_error_hint("missing command", "add -- COMMAND or -c TEXT");
	else if (c->output != NULL && shell_names_input_pipe(c->text, operands.items))
		log_error_hint("--output cannot tell whether the command in <(...) fails",
			       "write: -c 'PRODUCER | COMMAND'");
	else if (c->output != NULL && !o->reads_input && input_relay_is_message_socket())
		log_error_hint("--output cannot tell whether the socket's input is complete",
			       "add --stdin, or </dev/null if the command needs no input");
	else if (command_check_text(o, c->text, operands.items, &err) < 0 ||
		 command_check_repeatable(o, c->text, operands.items, &err) < 0)
		log_failure(&err);
	else
		return true;
	return false;
}

static enum exit_code run_try(const void *given, struct opt_operands operands, struct out *out)
{
	const struct try_config *c = given;
	struct command_options command = c->command;
	char *const *argv = operands.items;
	struct arena texts = { 0 };
	enum exit_code code;

	(void)out; /* all output is the command's */
	/* Apply the defaults of the options that were not given. */
	if (command.retries == UINT64_MAX)
		command.retries = 0;
	if (command.retry_delay_ms == UINT64_MAX)
		command.retry_delay_ms = COMMAND_RETRY_DELAY_MS;
	if (!check_usage(c, &command, operands))
		return EXIT_USAGE;
	if (c->text != NULL)
		argv = command_for_text(&texts, c->text, "bash", argv);
	code = once_try(&command, shell_redact_program(argv[0]).text, argv, c->text != NULL,
			c->output);
	arena_release(&texts);
	return exit_as_command(code);
}

static struct try_config config = {
	.command = { .retries = UINT64_MAX,
		     .retry_delay_ms = UINT64_MAX,
		     .retry_max_ms = UINT64_MAX },
};

static const struct opt options[] = {
	RETRY_OPTIONS(try_config, "required without a limit or --output"),
	OPT_SECONDS("idle-limit", 0, try_config, command.idle_limit_ms, "TIME", 1,
		    (uint64_t)1 << 40,
		    "terminate an attempt after this long without output, with status 124"),
	OPT_TEXT("output", 'o', try_config, output, "FILE",
		 "replace FILE with the output, only if the command succeeds and prints something",
		 .hint = OPT_HINT_FILE),
	OPT_FLAG("stdin", 0, try_config, command.reads_input,
		 "read all of standard input first, and give it to every attempt"),
	OPT_TEXT("command", 'c', try_config, text, "TEXT",
		 "run TEXT with bash -euo pipefail; operands after -- become $1, $2, ...",
		 .is_command = true),
	{ .name = NULL },
};

const struct opt_verb try_verb = {
	.name = "try",
	.summary = "Retry a failed command with backoff, without a key or a store.",
	.operands = "-- COMMAND [ARG...]",
	.operands_max = SIZE_MAX,
	.command_at = 1,
	.options = options,
	.config = &config,
	.run = run_try,
	.page = "once-try",
	.example = "once try --retries 5 --retry-if-output 'timed out' -- ./download\n",
};
