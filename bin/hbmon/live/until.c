/*
 * Implements `hbmon until`, which repeats a command until it succeeds or a deadline passes. Each
 * run of the command is called a check.
 *
 * Messages never contain the command's arguments or shell text, because those may hold a password.
 */
#include "bin/hbmon/live/until.h"

#include <errno.h>
#include <string.h>

#include "base/num.h"
#include "os/cancel.h"
#include "os/clock.h"
#include "os/log.h"
#include "process/child.h"
#include "process/shell.h"

#include "base/banned.h"

struct until {
	const struct until_options *options;
	struct check_runner runner;
	struct give_up give_up;
	struct live_check check;
	struct redacted program; /* the check's argv[0], for messages */
	const char *name; /* of the check, for messages */
	struct check_output failed_output; /* of the latest check that has failed by itself */
	unsigned failed_code; /* its exit status; 0 if there is none */
};

/* --- Messages. */

static void log_unfinished(const struct until *u, const char *context, const char *state)
{
	log_error_hint(LOG_TEXT("%s: %s", context, state), "%s",
		       !check_runner_withholds_input(&u->runner)
			       ? ""
			       : "a check gets no input; if it waits for some, write "
				 "-c 'PRODUCER | CHECK', or add </dev/null");
	check_output_show_end(&u->check.output);
}

static void log_latest_failure(const struct until *u, const char *context)
{
	log_error("%s: exit status %u", context, u->failed_code);
	check_output_show_end(&u->failed_output);
	check_runner_explain_status(&u->check, u->failed_code);
}

static void announce(void *arg)
{
	const struct until *u = arg;
	char time[NUM_TEXT_BYTES];
	const char *context = LOG_TEXT("waiting up to %s for %s to succeed",
				       num_duration_text(u->options->wait_ms, time), u->name);

	if (u->failed_code != 0) {
		log_latest_failure(u, context);
		return;
	}
	log_unfinished(u, context, "the first check is still running");
}

static enum exit_code report_deadline(const struct until *u, bool was_terminated)
{
	char time[NUM_TEXT_BYTES];
	const char *context = LOG_TEXT("%s did not succeed within %s", u->name,
				       num_duration_text(u->options->wait_ms, time));

	if (was_terminated)
		log_unfinished(u, context, "the last check was terminated");
	if (u->failed_code != 0)
		log_latest_failure(u, was_terminated ? "the previous check failed" : context);
	give_up_report_deadline(&u->give_up);
	return EXIT_NO;
}

static enum exit_code report_hopeless(const struct until *u)
{
	if (u->failed_code != 0)
		log_latest_failure(u, LOG_TEXT("%s did not succeed", u->name));
	return give_up_report(&u->give_up);
}

static enum exit_code report_not_run(const struct until *u, int error)
{
	const char *program = u->check.argv[0];
	bool is_cut = strcmp(u->program.text, program) != 0;
	struct err err;

	(void)child_explain(program, error, &err);
	if (error == -ENOENT && err.hint[0] == '\0' && (is_cut || strchr(program, '/') == NULL))
		(void)err_hint(&err, error,
			       "for shell syntax such as ! or |, a builtin, or a function after "
			       "export -f FUNCTION, write: hbmon until -c 'TEXT'");
	log_error_cause(&err, "cannot run %s", u->program.text);
	return exit_not_run(error);
}

/* --- Checks. */

static void keep_failure(struct until *u, unsigned code)
{
	check_output_release(&u->failed_output);
	u->failed_output = u->check.output;
	u->failed_code = code;
	u->check.output = (struct check_output)CHECK_OUTPUT_INIT;
}

/*
 * Run checks until one succeeds, the wait is hopeless, the deadline passes or a signal arrives.
 * Return the exit status.
 *
 * A job may produce the awaited result just after a check, and then end. Only a check that has
 * started after the reason to give up was known can therefore be the last.
 */
static enum exit_code repeat_checks(struct until *u)
{
	const struct supervisor_result *result = &u->check.result;

	while (cancel_signal() == 0) {
		const bool is_last = give_up_is_due(&u->give_up);
		enum exit_code code;
		struct err err;

		if (check_runner_run(&u->runner, &u->check, &err) < 0) {
			log_failure(&err);
			return EXIT_IO;
		}
		if (cancel_signal() != 0)
			break;
		if (result->end == SUPERVISOR_NOT_RUN)
			return report_not_run(u, result->error);
		if (result->end == SUPERVISOR_DONE && result->code == 0)
			return EXIT_YES;
		if (result->end == SUPERVISOR_DONE)
			keep_failure(u, result->code); /* for the final message */
		if (is_last)
			return report_hopeless(u);
		if (clock_now_ms() >= u->runner.deadline_ms)
			return report_deadline(u, result->end == SUPERVISOR_EXPIRED);
		code = give_up_run_command(&u->give_up, &u->runner);
		if (code != EXIT_YES)
			return code;
		if (!give_up_is_due(&u->give_up))
			check_runner_pause(&u->runner, u->options->interval_ms, u->give_up.pid_fd);
	}
	return (enum exit_code)(128 + cancel_signal());
}

static enum exit_code report_error(int error, const char *action)
{
	struct err err;

	(void)err_set_errno(&err, error);
	log_error_cause(&err, "cannot %s", action);
	return EXIT_IO;
}

static enum exit_code deliver_output(const struct check_output *output)
{
	int r = check_output_verify(output);

	if (r < 0)
		return report_error(r, "buffer the output in TMPDIR (default: /tmp)");
	r = check_output_deliver(output);
	return r < 0 ? report_error(r, "write output") : EXIT_YES;
}

static enum exit_code await_success(struct until *u)
{
	int r = check_runner_open(&u->runner);
	enum exit_code code;

	if (r == 0)
		r = check_runner_guard_input(&u->runner);
	code = r < 0 ? report_error(r, "start the checks") : repeat_checks(u);
	/* The output may block, so a signal must end the process again. */
	check_runner_release(&u->runner);
	return code == EXIT_YES ? deliver_output(&u->check.output) : code;
}

enum exit_code until_run(const struct until_options *options)
{
	struct arena words = ARENA_INIT;
	struct until u = { .options = options,
			   .runner = { .deadline_ms = clock_now_ms() + options->wait_ms,
				       .on_long_wait = announce,
				       .arg = &u },
			   .check = { .argv = options->argv, .output = CHECK_OUTPUT_INIT },
			   .failed_output = CHECK_OUTPUT_INIT };
	enum exit_code code = give_up_open(&u.give_up, options->give_up);

	if (options->shell_text != NULL)
		u.check = check_runner_shell_check(&words, options->shell_text);
	u.program = shell_redact_program(u.check.argv[0]);
	u.name = options->shell_text == NULL ? u.program.text : "the shell command";
	if (code == EXIT_YES)
		code = await_success(&u);
	give_up_release(&u.give_up);
	check_output_release(&u.check.output);
	check_output_release(&u.failed_output);
	arena_release(&words);
	return code;
}
