/*
 * Implements the step's side of codec/protocol/step_message.h.
 */
#include "step.h"

#include <errno.h>
#include <limits.h>
#include <string.h>
#include <unistd.h>

#include "base/num.h"
#include "base/path.h"
#include "os/clock.h"
#include "os/fd.h"
#include "os/log.h"
#include "bin/once/shared/common.h"
#include "link.h"
#include "refusal.h"

#include "base/banned.h"

enum {
	SSH_ERROR = 255, /* the connection has failed, and the remote command may still run */
	UNDO_VALUE_BYTES = 100 << 10, /* it becomes an argument, which Linux limits to 128K */
	/* A store keeps old values, so a running step sends little, and ever less often. */
	LIVE_LOG_BYTES = 4096,
	LIVE_LOG_MS = 200,
	LIVE_LOG_MS_MAX = 10000
};

struct step {
	const struct step_config *config;
	struct command command;
	struct step_message enter;
	uint64_t log_total, log_count, log_due_ms; /* of the live log */
	struct arena texts;
};

static struct step_link run_link;
static struct step_message farewell = { .type = STEP_LEAVE };

/* --- While the command runs. */

static uint64_t send_live_log(struct step *s)
{
	const struct output_capture *log = &s->command.err;
	size_t skipped = log->kept.size - (size_t)num_min(log->kept.size, LIVE_LOG_BYTES);
	struct step_message m = { .type = STEP_LOG,
				  .log = span_from(buf_span(&log->kept), skipped) };
	uint64_t now_ms = clock_now_ms();

	if (!s->command.is_running || log->total == s->log_total || m.log.len == 0)
		return UINT64_MAX;
	if (now_ms < s->log_due_ms)
		return s->log_due_ms - now_ms;
	(void)step_link_send(&run_link, &m); /* watch_run notices a failure */
	s->log_total = log->total;
	s->log_due_ms = now_ms + num_min(++s->log_count * LIVE_LOG_MS, LIVE_LOG_MS_MAX);
	return UINT64_MAX;
}

/* Without its run, nothing can be recorded. The supervisor terminates the command if we exit. */
static uint64_t watch_run(void *arg)
{
	struct step *s = arg;

	command_crash_if_requested(&s->command, CRASH_RUNNING);
	if (step_link_is_lost(&run_link))
		_exit(EXIT_UNKNOWN);
	return send_live_log(s);
}

/* --- Attempts. */

static void adopt(struct step *s, const struct step_message *start)
{
	struct command *c = &s->command;

	c->key = arena_copy(&s->texts, start->name);
	c->id = arena_copy(&s->texts, start->text);
	c->attempt = start->attempt;
	c->address = run_link.address;
	c->address.scope = start->scope;
	c->run.grace_ms = start->time_ms;
	s->log_total = s->log_count = 0;
	s->log_due_ms = clock_now_ms() + LIVE_LOG_MS;
}

/* A shell that could not run a test has not answered it. */
static bool is_answer(const struct command *c)
{
	return c->result.code != EXIT_NOT_RUNNABLE && c->result.code != EXIT_NOT_FOUND &&
	       !command_lacked_variable(c);
}

static unsigned outcome_of(const struct step *s)
{
	const struct command *c = &s->command;

	if (c->result.end == RECORDED_KILLED)
		return STEP_IS_UNKNOWN;
	if (c->result.end != RECORDED_EXITED)
		return 0;
	if (c->output_error != 0 && c->output_error != -EINTR) /* a file is incomplete */
		return STEP_IS_UNKNOWN;
	if (c->result.code == SSH_ERROR && !command_options_retry_on(c->options, SSH_ERROR))
		return STEP_IS_UNKNOWN;
	if (c->result.code == 0 || (s->config->may_fail && is_answer(c) && !command_wants_retry(c)))
		return STEP_IS_DONE;
	return STEP_HAS_FAILED;
}

/* Run the command, and report its end. Return the reply. */
static struct step_message attempt(struct step *s)
{
	struct step_message end = { .type = STEP_END };
	struct command *c = &s->command;

	command_crash_if_requested(c, CRASH_CLAIMED);
	if (!command_attempt(c))
		end.text = SPAN_LITERAL("the command could not be started");
	else
		end.flags = outcome_of(s) | STEP_MAY_RETRY;
	command_crash_if_requested(c, CRASH_RAN);
	if (c->output_error != 0)
		(void)once_report_errno(c->name, "cannot write output", c->output_error);
	if (s->config->text != NULL && command_lacked_variable(c))
		log_error("%s: -c sees only exported variables; hint: export the variable, or pass "
			  "it as an argument",
			  c->name);
	if (c->result.end == RECORDED_TIMED_OUT)
		end.text = SPAN_LITERAL("terminated at its time limit");
	else if (c->result.end == RECORDED_INTERRUPTED)
		end.text = SPAN_LITERAL("interrupted");
	if (s->config->wants_value && !output_capture_is_cut(&c->out)) {
		end.flags |= STEP_HAS_VALUE;
		end.value = buf_span(&c->out.kept);
	}
	end.code = (uint8_t)c->result.code;
	end.log = buf_span(&c->err.kept);
	return step_link_ask(&run_link, &end);
}

/* Run the probe, and pass its answer on. If it has none, the run refuses the step with a hint. */
static struct step_message probe(struct step *s)
{
	const struct step_message found = { .type = STEP_END, .flags = STEP_IS_DONE };
	enum exit_code answer = command_probe(&s->command);
	struct step_message again = s->enter;

	again.flags &= ~(unsigned)STEP_HAS_PROBE;
	again.flags |= answer == EXIT_NO ? STEP_MAY_RERUN : 0U;
	return step_link_ask(&run_link, answer == EXIT_YES ? &found : &again);
}

/* Return the final RESULT. */
static struct step_message converse(struct step *s)
{
	struct step_message reply = step_link_ask(&run_link, &s->enter);
	struct command *c = &s->command;

	while (reply.type != STEP_RESULT) {
		adopt(s, &reply);
		reply = reply.type == STEP_PROBE ? probe(s) : attempt(s);
		command_crash_if_requested(c, CRASH_KEPT);
		c->result.code = reply.code;
		if ((reply.flags & STEP_MAY_RETRY) == 0 || !command_wants_retry(c))
			continue;
		if (!command_pause(c))
			return (struct step_message){ .code = (uint8_t)c->result.code };
		reply = step_link_ask(&run_link, &s->enter);
	}
	return reply;
}

/* Deliver the value, and return the exit status. */
static enum exit_code conclude(const struct step *s, const struct step_message *result)
{
	const struct command *c = &s->command;
	int error;

	if ((result->flags & STEP_IS_UNKNOWN) != 0 && c->result.end_signal == 0)
		return EXIT_UNKNOWN;
	if (c->result.end_signal != 0)
		return (enum exit_code)child_cut_short_code(result->code, c->result.end_signal);
	(void)sigaction(SIGPIPE, &(struct sigaction){ .sa_handler = SIG_IGN }, NULL);
	error = fd_write(STDOUT_FILENO, result->value);
	if (error < 0 && error != -EPIPE)
		return once_report_errno(c->name, "cannot write output", error);
	farewell.flags = result->flags;
	return (enum exit_code)result->code;
}

/* --- The verb. */

/* The run keeps all of this in memory, so no command ever comes from the store. */
static enum exit_code describe_undo(struct step *s)
{
	struct buf environment = BUF_INIT(STEP_MESSAGE_BYTES);
	char directory[PATH_MAX];
	mode_t mask = umask(0);

	(void)umask(mask);
	if (getcwd(directory, sizeof(directory)) == NULL)
		return once_report_errno(s->command.name, "cannot find the directory for --undo",
					 -errno);
	for (char **variable = environ; *variable != NULL; variable++)
		buf_add(&environment, span_of(*variable, strlen(*variable) + 1));
	s->enter.undo = span_str(s->config->undo);
	s->enter.directory = span_str(arena_copy(&s->texts, span_str(directory)));
	s->enter.environment =
		span_of(arena_copy(&s->texts, buf_span(&environment)), environment.size);
	s->enter.umask = (uint16_t)mask;
	s->enter.log_max = s->config->command.output_max;
	buf_release(&environment);
	buf_init(&s->command.out.kept, num_min(s->config->command.output_max, UNDO_VALUE_BYTES));
	return EXIT_YES;
}

static enum exit_code prepare(struct step *s, const struct step_line *line, struct span input)
{
	const struct step_config *config = s->config;
	char *const *argv = config->text == NULL ? line->args
						 : command_for_text(&s->texts, config->text,
								    line->name, line->args);
	struct command *c = &s->command;

	command_init(c, &config->command, arena_join(&s->texts, "step ", line->name, ""));
	c->run = (struct recorded_run){ .argv = argv,
					.liveness_fd = run_link.fd,
					.shelters = true,
					.on_wait = watch_run,
					.event_fd = run_link.fd,
					.arg = s };
	if (config->wants_value)
		c->output.out_fd = -1;
	else
		c->output.out = &c->err;
	c->output.merges = refusal_merges_errors(line);
	s->enter = (struct step_message){
		.type = STEP_ENTER,
		.name = span_str(line->name),
		.program = span_str(config->is_manual ? "" : path_name(argv[0])),
		.print = command_fingerprint(line->args, config->text, input),
		.time_ms = config->command.limit_ms,
		.flags = (config->wants_value ? STEP_WANTS_VALUE : 0U) |
			 (config->may_fail ? STEP_MAY_FAIL : 0U) |
			 (config->is_manual ? STEP_IS_MANUAL : 0U) |
			 (command_options_allow_rerun(c->options) ? STEP_MAY_RERUN : 0U) |
			 (command_options_have_probe(c->options) ? STEP_HAS_PROBE : 0U),
	};
	return config->undo == NULL ? EXIT_YES : describe_undo(s);
}

static enum exit_code run_step(const void *given, struct opt_operands operands, struct out *out)
{
	const struct step_line line = { .config = given,
					.address = &run_link.address,
					.name = operands.items[0],
					.args = operands.items + 1 };
	enum exit_code code = step_link_check(&run_link);
	struct step s = { .config = given };
	struct buf input = { 0 };
	sigset_t mask;

	(void)out; /* the run must learn whether the value was delivered */
	farewell.name = span_str(line.name);
	if (code == EXIT_YES)
		code = refusal_check(&line) ? command_read_input(&s.config->command, true, &input)
					    : EXIT_USAGE;
	if (code == EXIT_YES)
		code = refusal_check_text(&line, buf_span(&input))
			       ? prepare(&s, &line, buf_span(&input))
			       : EXIT_USAGE;
	buf_release(&input);
	if (code == EXIT_YES) {
		struct step_message result;

		command_block_signals(&mask);
		result = converse(&s);
		if (result.value.len > 0) /* its reader may stall */
			(void)sigprocmask(SIG_SETMASK, &mask, NULL);
		code = conclude(&s, &result);
	}
	command_release(&s.command);
	arena_release(&s.texts);
	return code;
}

int step_main(const struct opt_tool *tool, int argc, char **argv)
{
	sigset_t interrupt;

	step_link_open(&run_link);
	farewell.code = (uint8_t)opt_main(tool, argc, argv);
	if (farewell.code == EXIT_YES)
		farewell.flags = STEP_IS_DONE;
	(void)step_link_send(&run_link, &farewell); /* a run that is gone has not succeeded */
	step_link_close(&run_link);
	/* bash ignores a Ctrl-C that its child survives, and would start the next step. */
	sigemptyset(&interrupt);
	sigaddset(&interrupt, SIGINT);
	(void)sigprocmask(SIG_UNBLOCK, &interrupt, NULL);
	return (int)exit_as_command(farewell.code);
}

static struct step_config config = { .command = COMMAND_OPTIONS_DEFAULTS };

/* clang-format off */
static const struct opt options[] = {
	{ .name = "command", .letter = 'c', .kind = OPT_TEXT, .argument = "TEXT",
	  .is_command = true, .offset = offsetof(struct step_config, text),
	  .help = "run TEXT with bash -euo pipefail; further operands become $1, $2, ..." },
	{ .name = "value", .kind = OPT_FLAG, .value = 1,
	  .offset = offsetof(struct step_config, wants_value),
	  .help = "store standard output whole, and deliver it again when the step is skipped" },
	{ .name = "may-fail", .kind = OPT_FLAG, .value = 1,
	  .offset = offsetof(struct step_config, may_fail),
	  .help = "treat the command's exit status as an answer, which is stored and replayed" },
	{ .name = "undo", .kind = OPT_TEXT, .argument = "TEXT",
	  .offset = offsetof(struct step_config, undo),
	  .help = "if a later step fails, run TEXT as for -c, with the value as $1" },
	{ .name = "manual", .kind = OPT_FLAG, .value = 1,
	  .conflicts = "command may-fail stdin retries on-crash",
	  .offset = offsetof(struct step_config, is_manual),
	  .help = "run no command, and wait until an operator marks the step as done" },
	COMMAND_OPTIONS(step_config),
	{ .name = NULL },
};
/* clang-format on */

const struct opt_verb step_verb = {
	.name = "step",
	.summary = "Run one step of the enclosing run, unless it is done already.",
	.operands = "NAME -- COMMAND [ARG...]",
	.operands_min = 1, /* with -c or --manual */
	.operands_max = SIZE_MAX,
	.command_at = 2,
	.needs_dashes = true,
	.options = options,
	.config = &config,
	.run = run_step,
	.page = "once-step",
};
