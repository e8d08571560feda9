/*
 * Implements the options --pid and --unless, with which a hopeless wait ends early. Messages never
 * contain the command's text, because it may hold a password.
 */
#include "bin/hbmon/live/give_up.h"

#include <errno.h>
#include <inttypes.h>

#include "os/cancel.h"
#include "os/clock.h"
#include "os/fd.h"
#include "os/log.h"
#include "process/child.h"
#include "process/process_exit.h"
#include "process/shell.h"

#include "base/banned.h"

static bool has_process_ended(const struct give_up *g)
{
	return g->options.pid != 0 && (g->pid_fd < 0 || process_exit_has_happened(g->pid_fd));
}

static bool has_command_succeeded(const struct give_up *g)
{
	return g->unless.result.end == SUPERVISOR_DONE && g->unless.result.code == 0;
}

enum exit_code give_up_open(struct give_up *g, struct give_up_options options)
{
	struct err err;
	int fd;

	*g = (struct give_up){ .pid_fd = -1,
			       .options = options,
			       .words = ARENA_INIT,
			       .unless.output = CHECK_OUTPUT_INIT };
	if (shell_check(SHELL_CONDITION, options.unless, &err) < 0) {
		log_error_cause(&err, "--unless");
		return EXIT_USAGE;
	}
	if (options.unless != NULL)
		g->unless = check_runner_shell_check(&g->words, options.unless);
	g->unless.has_null_input = true;
	g->unless.result.end = SUPERVISOR_NOT_RUN;
	if (options.pid == 0)
		return EXIT_YES;
	fd = process_exit_open((pid_t)options.pid, &err);
	if (fd == -ESRCH)
		return EXIT_YES; /* it has ended already */
	if (fd < 0) {
		log_failure(&err);
		return fd == -ENOSYS ? EXIT_UNAVAILABLE : EXIT_IO;
	}
	g->pid_fd = fd;
	return EXIT_YES;
}

bool give_up_has_command(const struct give_up *g)
{
	return g->options.unless != NULL;
}

enum exit_code give_up_run_command(struct give_up *g, struct check_runner *runner)
{
	const struct supervisor_result *result = &g->unless.result;
	struct err err;

	if (!give_up_has_command(g) || clock_now_ms() >= runner->deadline_ms)
		return EXIT_YES;
	if (check_runner_run(runner, &g->unless, &err) < 0) {
		log_error_cause(&err, "--unless");
		return EXIT_IO;
	}
	if (cancel_signal() != 0)
		return (enum exit_code)(128 + cancel_signal());
	if (result->end == SUPERVISOR_NOT_RUN) {
		(void)child_explain(g->unless.argv[0], result->error, &err);
		log_error_cause(&err, "cannot run the command of --unless");
		return exit_not_run(result->error);
	}
	if (result->end == SUPERVISOR_DONE &&
	    (result->code == EXIT_NOT_RUNNABLE || result->code == EXIT_NOT_FOUND)) {
		log_error("cannot run the command of --unless: exit status %u", result->code);
		check_output_show_end(&g->unless.output);
		check_runner_explain_status(&g->unless, result->code);
		return (enum exit_code)result->code;
	}
	return EXIT_YES;
}

bool give_up_is_due(const struct give_up *g)
{
	return has_command_succeeded(g) || has_process_ended(g);
}

enum exit_code give_up_report(const struct give_up *g)
{
	if (has_command_succeeded(g)) {
		log_error("giving up: the command of --unless has succeeded");
		check_output_show_end(&g->unless.output);
	} else {
		log_error("giving up: process %" PRIu64 " has ended", g->options.pid);
	}
	return EXIT_NO;
}

void give_up_report_deadline(const struct give_up *g)
{
	const struct supervisor_result *result = &g->unless.result;

	if (result->end == SUPERVISOR_EXPIRED)
		log_error("the command of --unless was still running, and was terminated");
	else if (result->end == SUPERVISOR_DONE && result->code > 1) /* such as a syntax error */
		log_error("the command of --unless last exited with status %u", result->code);
	else
		return;
	check_output_show_end(&g->unless.output);
}

void give_up_release(struct give_up *g)
{
	check_output_release(&g->unless.output);
	arena_release(&g->words);
	fd_release(g->pid_fd);
}
