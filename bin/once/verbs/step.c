/*
 * Implements `once step`, which checks its arguments, and then runs or skips one step of a script.
 *
 * The step connects to the `once` process that has started the script before it parses its options.
 * That process therefore learns the exit status of every step, even after a usage error.
 */
#include "bin/once/verbs/step.h"

#include "os/cancel.h"
#include "bin/once/verbs/command_options.h"
#include "bin/once/verbs/refusal.h"

#include "base/banned.h"

static struct step_link run_link;
static struct step_message leave = { .type = STEP_LEAVE };

/*
 * Implement `once step`: check the line, read --stdin, and run or skip the command. Also prepare
 * the message `leave`, which step_main sends to the run afterwards.
 */
static enum exit_code run_step(const void *given, struct opt_operands operands, struct out *out)
{
	struct step_line line = { .config = given,
				  .link = &run_link,
				  .name = operands.items[0],
				  .args = operands.items + 1 };
	enum exit_code code = step_link_check(&run_link);
	struct buf input = { 0 };
	bool is_done = false;
	const bool is_quiet = true;

	(void)out; /* the value is written directly, so that a failure is seen before LEAVE */
	leave.name = span_str(line.name);
	if (code == EXIT_YES) {
		if (refusal_check(&line))
			code = command_read_input(&line.config->command, is_quiet, &input);
		else
			code = EXIT_USAGE;
	}
	line.input = buf_span(&input);
	line.merges_errors = refusal_merges_errors(&line);
	if (code == EXIT_YES) {
		if (refusal_check_text(&line, line.input))
			code = step_process_run(&line, &is_done);
		else
			code = EXIT_USAGE;
	}
	leave.flags = is_done ? STEP_IS_DONE : 0U;
	buf_release(&input);
	return code;
}

int step_main(const struct opt_tool *tool, int argc, char **argv)
{
	step_link_open(&run_link);
	leave.code = (uint8_t)opt_main_run(tool, argc, argv);
	if (leave.code == EXIT_YES)
		leave.flags = STEP_IS_DONE;
	(void)step_link_send(&run_link, &leave); /* a run that is gone has not succeeded */
	step_link_close(&run_link);
	return (int)exit_as_command(cancel_exit(leave.code));
}

static struct step_config config = { .command = COMMAND_OPTIONS_DEFAULTS };

static const struct opt options[] = {
	OPT_TEXT("command", 'c', step_config, text, "TEXT",
		 "run TEXT with bash -euo pipefail; further operands become $1, $2, ...",
		 .is_command = true),
	OPT_FLAG("value", 0, step_config, wants_value,
		 "store standard output whole, and deliver it again when the step is skipped"),
	OPT_FLAG("may-fail", 0, step_config, may_fail,
		 "treat the command's exit status as an answer, which is stored and replayed"),
	OPT_TEXT("parallel", 0, step_config, group, "GROUP",
		 "let this step overlap with the other steps of GROUP"),
	OPT_FLAG("manual", 0, step_config, is_manual,
		 "run no command, and wait until once mark is run in another shell",
		 .conflicts = "command may-fail stdin retries on-crash"),
	COMMAND_OPTIONS(step_config),
	{ .name = NULL },
};

static const struct opt_group groups[] = {
	{ .title = "Command and result", .first = "command" },
	{ .title = "Attempts", .first = "retries" },
	{ .title = NULL },
};

const struct opt_verb step_verb = {
	.name = "step",
	.summary = "Run one step of the enclosing run, unless it is done already.",
	.operands = "NAME -- COMMAND [ARG...]",
	.operands_min = 1, /* with -c or --manual */
	.operands_max = SIZE_MAX,
	.command_at = 2,
	.needs_dashes = true,
	.options = options,
	.groups = groups,
	.config = &config,
	.run = run_step,
	.page = "once-step",
	.example =
		"# Steps belong to the script of a key. Repeat the call to resume the script.\n"
		"# To go back to a step, as after a fix, first run: once forget --onward KEY STEP\n"
		"once --store local: release-1 -c 'once step build -- echo built\n"
		"    once step publish -- echo published'\n",
};
