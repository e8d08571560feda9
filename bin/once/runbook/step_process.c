/*
 * Does the work of a `once step` process: it asks the run (the `once` process that has started the
 * script) whether to run the step's command, runs the command if so, and reports the outcome to the
 * run.
 *
 * This is the step's side of the protocol in codec/protocol/step_message.h.
 */
#include "bin/once/runbook/step_process.h"

#include <errno.h>
#include <limits.h>
#include <unistd.h>

#include "base/num.h"
#include "base/path.h"
#include "os/clock.h"
#include "os/fd.h"
#include "os/log.h"
#include "process/relay/credentials.h"
#include "process/shell.h"
#include "bin/once/record/format.h"
#include "bin/once/variables/variables.h"

#include "base/banned.h"

enum {
	/* A store keeps old values, so a running step sends little, and ever less often. */
	LIVE_LOG_BYTES = 4096,
	LIVE_LOG_MS = 200,
	LIVE_LOG_MS_MAX = 10000
};

struct step {
	struct step_link *link;
	const struct step_config *config;
	struct once_command command;
	struct step_message enter;
	uint64_t log_total, log_count, log_due_ms; /* of the live log */
	struct buf masked_log; /* the log as it was last sent, without credentials */
	struct arena texts;
};

/* --- While the command runs. */

/*
 * Send the end of the running command's log to the run, if it has grown and the next update is due.
 * Return the milliseconds until an update is due, or UINT64_MAX to wait for more output.
 */
static uint64_t send_live_log(struct step *s)
{
	const struct output_capture *log = &s->command.err;
	struct step_message m = { .type = STEP_LOG };
	uint64_t now_ms = clock_now_ms();

	/* log_total is the amount of output at the previous update. */
	if (!s->command.is_running || log->total == s->log_total || log->kept.size == 0)
		return UINT64_MAX;
	if (now_ms < s->log_due_ms)
		return s->log_due_ms - now_ms;
	(void)credentials_mask(log, CAPTURE_GROWING_LOG, &s->masked_log);
	m.log = buf_span(&s->masked_log);
	m.log = span_from(m.log, m.log.len - (size_t)num_min(m.log.len, LIVE_LOG_BYTES));
	(void)step_link_send(s->link, &m); /* watch_run notices a failure */
	s->log_total = log->total;
	/* Each pause is longer than the one before, because a store keeps old values. */
	s->log_due_ms = now_ms + num_min(++s->log_count * LIVE_LOG_MS, LIVE_LOG_MS_MAX);
	return UINT64_MAX;
}

/* Without its run, nothing can be recorded. The supervisor terminates the command if we exit. */
static uint64_t watch_run(void *arg)
{
	struct step *s = arg;

	command_crash_if_requested(&s->command, CRASH_RUNNING);
	if (step_link_is_lost(s->link))
		_exit(EXIT_UNKNOWN);
	return send_live_log(s);
}

/* Tell the run about a signal before the command gets it, and possibly goes on to an inner step. */
static void report_signal(void *arg, int number)
{
	struct step *s = arg;
	const struct step_message m = { .type = STEP_LOG,
					.flags = STEP_IS_CANCELED,
					.code = (uint8_t)(128 + number) };

	(void)step_link_send(s->link, &m); /* watch_run notices a failure */
}

/* --- Attempts. */

static void apply_start_message(struct step *s, const struct step_message *start)
{
	struct once_command *c = &s->command;

	c->key = arena_copy(&s->texts, start->key);
	c->id = arena_copy(&s->texts, start->text);
	c->attempt = start->attempt;
	c->address = s->link->address;
	c->address.token = start->token;
	c->run.grace_ms = start->grace_ms;
	c->run.skips_flush = (start->flags & STEP_SKIPS_FLUSH) != 0;
	s->log_total = s->log_count = 0;
	s->log_due_ms = clock_now_ms() + LIVE_LOG_MS;
}

/* Classify the end of a command as STEP_IS_DONE, STEP_HAS_FAILED or STEP_IS_UNKNOWN. */
static unsigned outcome_of(const struct once_command *c, enum attempt_verdict verdict,
			   bool may_fail)
{
	unsigned code = c->result.code;

	/* A command that was cut short may have done its work. */
	if (c->result.end != RECORDED_EXITED)
		return STEP_IS_UNKNOWN;
	/* An output file is incomplete. -EINTR only means that we stopped waiting for a reader. */
	if (c->output_error != 0 && c->output_error != -EINTR)
		return STEP_IS_UNKNOWN;
	if (code == 0)
		return STEP_IS_DONE;
	if (!may_fail)
		return STEP_HAS_FAILED;
	/* With --may-fail, the status is the answer of a test, unless the test could not run. */
	if (code == EXIT_USAGE || code == EXIT_NOT_RUNNABLE || code == EXIT_NOT_FOUND)
		return STEP_HAS_FAILED;
	return verdict == ATTEMPT_LAST ? STEP_IS_DONE : STEP_HAS_FAILED;
}

/* Run one attempt of the command, and return the END message that reports it to the run. */
static struct step_message run_command(struct step *s)
{
	struct once_command *c = &s->command;
	struct step_message end = { .type = STEP_END };
	const bool is_started = command_attempt(c);
	const enum attempt_verdict verdict = command_judge(c, ATTEMPT_OF_STEP);

	if (is_started)
		end.flags = outcome_of(c, verdict, s->config->may_fail);
	else if (c->result.end_signal != 0)
		end.text = SPAN_LITERAL(STEP_UNSTARTED_REMARK);
	else
		end.text = SPAN_LITERAL("the command could not be started");
	if (c->output_error != 0)
		(void)command_report_errno(c->name, "cannot write output", c->output_error);
	if (c->result.end == RECORDED_TIMED_OUT)
		end.text = SPAN_LITERAL("terminated at its time limit");
	else if (c->result.end == RECORDED_INTERRUPTED)
		end.text = SPAN_LITERAL("interrupted");
	end.code = (uint8_t)c->result.code;
	(void)credentials_mask(&c->err, CAPTURE_LOG, &s->masked_log);
	end.log = buf_span(&s->masked_log);
	return end;
}

/* Run the step's command, and report its end. Return the reply. */
static struct step_message attempt(struct step *s)
{
	struct once_command *c = &s->command;
	struct step_message end, reply;

	command_crash_if_requested(c, CRASH_CLAIMED);
	end = run_command(s);
	command_crash_if_requested(c, CRASH_RAN);
	/* No flag is set if the command did not start. Without -c, it may be a shell function. */
	if (end.flags == 0 && s->config->text == NULL)
		command_suggest_export(c, "once step NAME");
	if (s->config->wants_value && !output_capture_is_cut(&c->out)) {
		end.value = buf_span(&c->out.kept);
		/* If a background process may still write, it is stored only for `once show`. */
		if (!c->relay.pipes.is_stdout_held)
			end.flags |= STEP_HAS_VALUE;
	}
	reply = step_link_ask(s->link, &end);
	/*
	 * Make the step exit with EXIT_UNKNOWN if its outcome is unknown. After a time limit or an
	 * interrupt, it keeps the exit status for those instead.
	 */
	if (c->result.end == RECORDED_EXITED || c->result.end == RECORDED_KILLED)
		reply.flags |= end.flags & STEP_IS_UNKNOWN;
	return reply;
}

/*
 * Run the `ask:` command of --on-crash, and return the run's reply. If it finds the work done,
 * report the step as done. Otherwise, announce the step again without its probe: it may run again
 * after the answer "no", and is refused with a hint if there was no answer.
 */
static struct step_message probe(struct step *s)
{
	const struct step_message found = { .type = STEP_END, .flags = STEP_IS_DONE };
	enum exit_code answer = command_probe(&s->command);
	struct step_message again = s->enter;

	again.flags &= ~(unsigned)STEP_HAS_PROBE;
	again.flags |= answer == EXIT_NO ? STEP_MAY_RERUN : 0U;
	return step_link_ask(s->link, answer == EXIT_YES ? &found : &again);
}

/*
 * Announce the step, and run its probe or command as often as the run says. Return the run's final
 * RESULT message.
 */
static struct step_message run_attempts(struct step *s)
{
	struct step_message reply = step_link_ask(s->link, &s->enter);
	struct once_command *c = &s->command;

	while (reply.type == STEP_START || reply.type == STEP_PROBE) {
		apply_start_message(s, &reply);
		reply = reply.type == STEP_PROBE ? probe(s) : attempt(s);
		command_crash_if_requested(c, CRASH_KEPT);
		c->result.code = reply.code;
		/*
		 * Retry only if the run allows it, the options ask for it, and the input can be
		 * repeated. Otherwise `reply` decides: a RESULT ends the loop, and a START, which
		 * can follow a probe, runs the command.
		 */
		if ((reply.flags & STEP_MAY_RETRY) == 0 ||
		    command_judge(c, ATTEMPT_OF_STEP) != ATTEMPT_RETRY ||
		    !command_has_same_input(c))
			continue;
		if (!command_pause(c)) /* a signal has ended the pause */
			return (struct step_message){ .type = STEP_RESULT,
						      .code = (uint8_t)c->result.code };
		reply = step_link_ask(s->link, &s->enter); /* ask for the retry */
	}
	return reply;
}

/* Write the step's value, if any, to standard output, and return the step's exit status. */
static enum exit_code conclude(const struct step *s, const struct step_message *result,
			       bool *is_done_out)
{
	const struct once_command *c = &s->command;
	int error;

	if ((result->flags & STEP_IS_UNKNOWN) != 0 && c->result.end_signal == 0)
		return EXIT_UNKNOWN;
	/* This process was asked to stop, so it must not report a success. */
	if (c->result.end_signal != 0)
		return (enum exit_code)child_cut_short_code(result->code, c->result.end_signal);
	(void)sigaction(SIGPIPE, &(struct sigaction){ .sa_handler = SIG_IGN }, NULL);
	error = fd_write(STDOUT_FILENO, result->value);
	if (error < 0 && error != -EPIPE)
		return command_report_errno(c->name, "cannot write output", error);
	*is_done_out = (result->flags & STEP_IS_DONE) != 0;
	return (enum exit_code)result->code;
}

/* --- Describing the step to its run. */

static struct span move_to_arena(struct step *s, struct buf *b)
{
	struct span copy = span_of(arena_copy(&s->texts, buf_span(b)), b->size);

	buf_release(b);
	return copy;
}

/* Add the working directory, and the variables that the command names, to the ENTER message. */
static enum exit_code describe_context(struct step *s, char *const *args)
{
	struct buf variables = BUF_INIT(STEP_MESSAGE_BYTES);
	char directory[PATH_MAX];
	size_t count;

	/* A deleted directory has no name, and the empty name is recorded like any other. */
	if (getcwd(directory, sizeof(directory)) != NULL)
		s->enter.directory = span_str(arena_copy(&s->texts, span_str(directory)));
	count = command_variables_find(s->config->text, args, environ, &variables);
	s->enter.variables = move_to_arena(s, &variables);
	if (count <= STEP_VARIABLES_MAX)
		return EXIT_YES;
	log_error_hint(LOG_TEXT("%s: it names more than %d variables", s->command.name,
				STEP_VARIABLES_MAX),
		       "pass long texts with --stdin");
	return EXIT_USAGE;
}

/* Configure the step's command, and build the ENTER message that describes it to the run. */
static enum exit_code prepare(struct step *s, const struct step_line *line)
{
	const struct step_config *config = s->config;
	char *const *argv = config->text == NULL ? line->args
						 : command_for_text(&s->texts, config->text,
								    line->name, line->args);
	struct redacted program = shell_redact_program(config->is_manual ? "" : argv[0]);
	struct once_command *c = &s->command;

	command_init(c, &config->command, arena_join(&s->texts, "step ", line->name, ""));
	/* The link stays open until the command is gone, and wakes watch_run if the run ends. */
	c->run = (struct recorded_run){ .argv = argv,
					.liveness_fd = s->link->fd,
					.shelters = true,
					.on_wait = watch_run,
					.on_signal = report_signal,
					.event_fd = s->link->fd,
					.arg = s };
	if (config->wants_value)
		c->output.out_fd = -1; /* capture standard output without forwarding it */
	else
		c->output.out = &c->err; /* capture both streams as one log */
	c->output.merges = line->merges_errors;
	s->enter = (struct step_message){
		.type = STEP_ENTER,
		.name = span_str(line->name),
		.program = span_str(arena_copy(&s->texts, span_str(path_name(program.text)))),
		.print = command_fingerprint(line->args, config->text, line->input),
		.group = span_str(config->group == NULL ? "" : config->group),
		.time_ms = config->command.limit_ms,
		.flags = (config->wants_value ? STEP_WANTS_VALUE : 0U) |
			 (config->may_fail ? STEP_MAY_FAIL : 0U) |
			 (config->is_manual ? STEP_IS_MANUAL : 0U) |
			 (command_options_allow_rerun(c->options) ? STEP_MAY_RERUN : 0U) |
			 (command_options_have_probe(c->options) ? STEP_HAS_PROBE : 0U),
	};
	return describe_context(s, line->args);
}

enum exit_code step_process_run(const struct step_line *line, bool *is_done_out)
{
	struct step s = { .config = line->config,
			  .link = line->link,
			  .masked_log = BUF_INIT(LIMIT_REPLY_BYTES) };
	enum exit_code code = prepare(&s, line);
	sigset_t mask;

	if (code == EXIT_YES) {
		struct step_message result;

		command_block_signals(&mask);
		result = run_attempts(&s);
		/* Unblock signals before writing a value, because its reader may stall. */
		if (result.value.len > 0)
			(void)sigprocmask(SIG_SETMASK, &mask, NULL);
		code = conclude(&s, &result, is_done_out);
	}
	command_release(&s.command);
	buf_release(&s.masked_log);
	arena_release(&s.texts);
	return code;
}
