/*
 * rpc call: runs one command on a server, relays its standard input and output, and exits with its
 * exit status. With --detach, it submits the command as a job instead, and prints the job's ID.
 */
#include <signal.h>
#include <stddef.h>
#include <string.h>
#include <unistd.h>

#include "cli/row.h"
#include "cli/stdin_wait.h"
#include "os/cancel.h"
#include "os/log.h"
#include "os/terminal.h"
#include "bin/rpc/client/call_binding.h"
#include "bin/rpc/client/retry.h"
#include "bin/rpc/job/stored_job.h"
#include "bin/rpc/verbs/stdin_reader.h"
#include "bin/rpc/verbs/targets.h"
#include "bin/rpc/verbs/verbs.h"

#include "base/banned.h"

struct call_config {
	struct target_options target;
	const char *via, *key;
	uint64_t retries;
	int has_no_input, is_quiet, is_detached;
};

static struct call_config config = { .retries = 2 };

static const struct opt options[] = {
	TARGET_OPTIONS(call_config, target),
	OPT_TEXT("via", 0, call_config, via, "HOST,...",
		 "fail over to the next of these servers if one is unreachable or busy",
		 .is_operand = true),
	OPT_TEXT("id", 'i', call_config, key, "KEY",
		 "idempotency key: run once per caller and server",
		 .validate = targets_key_validate),
	OPT_FLAG("detach", 0, call_config, is_detached,
		 "run the command as a job, and print its ID without waiting"),
	OPT_NUMBER("retries", 'r', call_config, retries, "N", 0, 1000,
		   "maximum number of retries, made only when safe (default: 2)"),
	OPT_FLAG("no-input", 0, call_config, has_no_input, "do not read standard input"),
	OPT_FLAG("quiet", 'q', call_config, is_quiet,
		 "do not warn of a replayed result or of a wait for input"),
	{ .name = NULL },
};

struct call_context {
	const struct call_config *config;
	const char *method;
	struct out *out;
	struct buf job_id; /* the output of a detached call */
	struct targets targets;
	struct retry *retry; /* NULL once the call has ended */
	struct stdin_reader *input; /* NULL with --no-input, or after the end of input */
	struct loop_timer *idle; /* warns the user if no input arrives for a while */
	struct call_binding binding;
	enum exit_code binding_code;
	bool warns_of_input_wait;
	int signal_number; /* the termination signal received, or 0 */
	bool has_input_failed;
	enum exit_code code;
};

static bool has_user_key(const struct call_config *c)
{
	return c->key != NULL && strcmp(c->key, "auto") != 0;
}

static bool approve(void *arg, const struct call_client *client)
{
	struct call_context *c = arg;

	c->binding_code = call_binding_bind(&c->binding, client);
	return c->binding_code == EXIT_YES;
}

static bool needs_first_server(void *arg)
{
	const struct call_context *c = arg;

	return has_user_key(c->config) && !call_binding_guards_hosts(&c->binding);
}

static void on_output(void *arg, int stream, struct span piece)
{
	struct call_context *c = arg;
	int r = c->code == EXIT_IO ? 0 : terminal_forward(stream, piece);
	struct err err;

	if (r == 0)
		return;
	(void)err_set_errno(&err, r);
	log_error_cause(&err, "cannot write to standard %s",
			stream == STDOUT_FILENO ? "output" : "error");
	c->code = EXIT_IO;
	loop_stop(c->targets.loop); /* disconnecting normally terminates the command */
}

static void on_job_id(void *arg, int stream, struct span piece)
{
	struct call_context *c = arg;

	(void)stream;
	buf_add(&c->job_id, piece);
}

static void on_idle(void *arg)
{
	struct call_context *c = arg;

	if (c->input == NULL || retry_room(c->retry) == 0)
		return;
	log_warning_hint(STDIN_WAIT_NOTICE, "if it needs no input, use --no-input");
	c->warns_of_input_wait = false;
}

static void want_input(void *arg)
{
	struct call_context *c = arg;

	if (c->input != NULL)
		stdin_reader_request(c->input, retry_room(c->retry));
	if (c->warns_of_input_wait)
		loop_timer_set(c->idle, loop_now_ms(c->targets.loop) + STDIN_WAIT_MS);
}

/*
 * Pass a piece of standard input to the call. After a read error, cancel the call, because the
 * command must not mistake the error for the end of its input. Do the same if the input ends after
 * a signal: Ctrl-C also kills the writer of a pipe, and the loop reports input before signals.
 */
static void on_input(void *arg, struct span piece, bool has_failed)
{
	struct call_context *c = arg;

	if (piece.len == 0) {
		stdin_reader_free(c->input);
		c->input = NULL;
		c->has_input_failed = has_failed;
		if (has_failed || cancel_signal() != 0)
			retry_cancel(c->retry);
		else
			retry_end_input(c->retry);
		return;
	}
	retry_write(c->retry, piece);
	want_input(c);
}

static void on_silence(void *arg, const char *why)
{
	(void)arg;
	log_warning("%s; retrying", why);
}

/*
 * Print the ID of the submitted job. With --via, also print the name of the server that has the
 * job, because the ID is useless without it.
 */
static void report_job(struct call_context *c, const struct retry_result *result)
{
	struct row row;

	if (buf_error(&c->job_id) < 0 || !job_id_is_valid(buf_span(&c->job_id))) {
		log_error("%s: the server has not sent a valid job ID", c->method);
		c->code = EXIT_UNKNOWN;
		return;
	}
	if (result->is_replayed && has_user_key(c->config) && !c->config->is_quiet)
		log_warning("%s: a job with this key already exists", c->config->key);
	row_open(&row, c->out, ROW_TSV);
	if (c->config->via != NULL)
		row_text(&row, "host", span_str(targets_name(&c->targets, result->target)));
	row_text(&row, "id", buf_span(&c->job_id));
	row_close(&row);
}

/* Report the result of a call after SIGINT, because dying of that signal hides it. */
static void report_interruption(const struct call_context *c, const struct retry_result *result)
{
	if (!result->is_completed)
		log_error("%s: interrupted before the command started", c->method);
	else if (result->code == EXIT_YES)
		log_warning("%s: interrupted, but the command has succeeded", c->method);
	else
		log_error("%s: interrupted; the command ended with status %d, and may have taken "
			  "effect",
			  c->method, (int)result->code);
}

/* Set the exit status from the result of the call, and report anything but a plain result. */
static void on_end(void *arg, const struct retry_result *result)
{
	struct call_context *c = arg;

	c->retry = NULL;
	stdin_reader_free(c->input); /* now, or it could still deliver input in this iteration */
	c->input = NULL;
	loop_stop(c->targets.loop);
	/*
	 * Inside a step of `once`, the key has been tied to this server. Undo that if the command
	 * did not start or has plainly failed, because the call may then be made again.
	 */
	if (result->is_repeatable)
		call_binding_cancel(&c->binding);
	if (c->binding_code != EXIT_YES) { /* the key could not be bound; this was logged */
		c->code = c->binding_code;
		return;
	}
	if (c->code == EXIT_IO)
		return; /* output was lost, so keep the status EXIT_IO */
	c->code = c->has_input_failed ? EXIT_IO : result->code;
	if (c->config->is_detached && result->code == EXIT_YES)
		report_job(c, result);
	else if (result->unknown_job[0] != '\0') /* the job with this key is in doubt */
		targets_report_unknown(&c->targets, targets_name(&c->targets, result->target),
				       result->unknown_job);
	else if (c->config->is_detached && result->code == EXIT_UNKNOWN)
		log_error_hint(LOG_TEXT("%s: %s", c->method, result->why),
			       "look for the job with: rpc jobs %s",
			       TARGETS_HINT_WORDS(&c->config->target,
						  targets_name(&c->targets, result->target), NULL));
	else if (result->why[0] != '\0')
		log_error_hint(LOG_TEXT("%s: %s", c->method, result->why), "%s", result->hint);
	else if (result->is_replayed && !c->config->is_quiet)
		log_warning("%s: already ran; replaying the stored result", c->config->key);
	else if (c->signal_number == SIGINT)
		report_interruption(c, result);
}

/*
 * On the first signal, cancel the remote command and wait for its remaining output. On a second
 * signal, exit immediately.
 */
static void on_signal(struct call_context *c, int number)
{
	bool is_second_signal = c->signal_number != 0;
	bool has_call_ended = c->retry == NULL;

	if (is_second_signal || has_call_ended) {
		if (!has_call_ended && retry_may_have_started(c->retry))
			log_error("%s: interrupted; the command may still be running", c->method);
		c->code = (enum exit_code)(128 + number);
		loop_stop(c->targets.loop);
		return;
	}
	c->signal_number = number;
	retry_cancel(c->retry);
}

static void on_interrupt(void *arg)
{
	on_signal(arg, SIGINT);
}

static void on_terminate(void *arg)
{
	on_signal(arg, SIGTERM);
}

/* Make the call that `words` names, relay its streams until it ends, and return the exit status. */
static enum exit_code call(struct call_context *c, struct opt_operands words)
{
	char key[TARGETS_KEY_BYTES];
	struct loop *loop = c->targets.loop;
	bool is_detached = c->config->is_detached;
	/* Always submit a job with an idempotency key, so that a lost reply allows a retry. */
	bool is_key_generated = is_detached && !has_user_key(c->config);
	struct retry_config retry = {
		.loop = loop,
		.targets = c->targets.all,
		.count = c->targets.count,
		.retries = c->config->retries,
		.due_ms = targets_due_ms(&c->targets),
		.is_detached = is_detached,
		.is_key_generated = is_key_generated,
		/* The server compares the input of all calls that use the same key. */
		.hashes_input = !is_detached && has_user_key(c->config),
		.method = span_str(words.items[0]),
		.key = span_str(
			targets_choose_key(is_key_generated ? "auto" : c->config->key, key)),
		.arguments = (const char *const *)words.items + 1,
		.argument_count = (uint32_t)words.count - 1,
	};
	const struct retry_events events = { .approve = approve,
					     .needs_first_server = needs_first_server,
					     .on_output = is_detached ? on_job_id : on_output,
					     .on_room = want_input,
					     .on_silence = on_silence,
					     .on_end = on_end,
					     .arg = c };

	c->method = words.items[0];
	c->idle = loop_timer_new(loop, on_idle, c);
	/* A job or a call with a hash of its input starts only after the end of that input. */
	c->warns_of_input_wait = (is_detached || retry.hashes_input) && !c->config->is_quiet;
	c->retry = retry_start(&retry, &events);
	/* Do not make such a job or call wait for the end of input from a terminal. */
	if (c->config->has_no_input ||
	    ((is_detached || retry.hashes_input) && isatty(STDIN_FILENO))) {
		retry_end_input(c->retry);
	} else {
		c->input = stdin_reader_new(loop, on_input, c);
		want_input(c);
	}
	loop_cancel_signal(loop, SIGINT, on_interrupt, c);
	loop_cancel_signal(loop, SIGTERM, on_terminate, c);
	(void)loop_run(loop);
	retry_free(c->retry);
	loop_timer_free(c->idle);
	stdin_reader_free(c->input);
	/* After a signal, the status names that signal, unless the outcome is unknown. */
	if (c->signal_number == 0 || c->code == EXIT_UNKNOWN)
		return c->code;
	return (enum exit_code)(128 + c->signal_number);
}

static enum exit_code run(const void *given, struct opt_operands operands, struct out *out)
{
	struct call_context c = { .config = given,
				  .out = out,
				  .job_id = BUF_INIT(CALL_JOB_ID_BYTES_MAX + 1) };
	const char *addresses = c.config->via;
	enum exit_code code;

	if (addresses == NULL) { /* without --via, the first operand is the host */
		addresses = operands.items[0];
		operands.items++;
		operands.count--;
	}
	if (operands.count == 0) {
		log_error_hint("missing METHOD", "rpc call HOST METHOD [ARG...]");
		return EXIT_USAGE;
	}
	/* Inside a step of `once`, a key that the user chose is bound to its server. */
	c.binding = (struct call_binding){ .method = operands.items[0],
					   .key = has_user_key(c.config) ? c.config->key : NULL,
					   .hosts = addresses };
	code = targets_open(&c.targets, &c.config->target);
	if (code == EXIT_YES)
		code = targets_add(&c.targets, addresses);
	if (code == EXIT_YES && c.config->via == NULL && c.targets.count != 1) {
		log_error_hint(LOG_TEXT("cannot call %s: specify exactly one server", addresses),
			       "call each by its own name, or use rpc fleet for all of them, or "
			       "--via for any one");
		code = EXIT_USAGE;
	}
	if (code == EXIT_YES)
		code = call(&c, operands);
	buf_release(&c.job_id);
	targets_close(&c.targets, code, out);
	return code;
}

const struct opt_verb call_verb = {
	.name = "call",
	.summary = "Run a remote command with local streams and return its exit status.",
	.operands = "[HOST] METHOD [ARG...]",
	.operands_min = 1,
	.operands_max = SIZE_MAX,
	.command_at = 2,
	.warns_of_late_options = true,
	.options = options,
	.config = &config,
	.run = run,
	.example = "rpc call unix:rpc.sock count <access.log\n",
};
