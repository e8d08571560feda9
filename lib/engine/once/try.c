/*
 * Runs the attempts of engine/once/command for a call that records nothing.
 *
 * No output is stored, so the command inherits every stream that a retry cannot spoil. It thus
 * keeps its terminal, and the order of its messages.
 */
#include "engine/once/try.h"

#include <inttypes.h>
#include <unistd.h>

#include "os/log.h"
#include "process/held_output.h"

#include "base/banned.h"

enum {
	GRACE_MS = 5000
};

struct keyless_call {
	struct once_command command;
	struct held_output held;
	bool is_text;
};

static uint64_t on_wait(void *arg)
{
	struct keyless_call *k = arg;

	return k->command.is_running ? held_output_report(&k->held, k->command.name) : UINT64_MAX;
}

/* Run one attempt. Return EXIT_YES if it was started, and its input was intact. */
static enum exit_code attempt(struct keyless_call *k)
{
	struct once_command *c = &k->command;
	bool is_started;
	int error = command_hold_output(c, &k->held);

	if (error < 0)
		return command_report_errno(c->name, HELD_OUTPUT_FAILURE, error);
	c->output.out_fd = k->held.fd < 0 ? STDOUT_FILENO : k->held.fd;
	is_started = command_attempt(c);
	if (c->input_error < 0)
		return EXIT_IO;
	if (!is_started && !k->is_text)
		command_suggest_export(c, "once try --retries N");
	if (c->result.end == RECORDED_TIMED_OUT)
		log_error("%s: terminated at its time limit", c->name);
	return is_started ? EXIT_YES : (enum exit_code)c->result.code;
}

/* Return whether a retry is wanted and safe. Explain a refusal that the user may not expect. */
static bool may_retry(const struct keyless_call *k)
{
	const struct once_command *c = &k->command;
	unsigned code = c->result.code;

	if (!command_wants_retry(c)) {
		if (code != 0 && c->retry > 0 && c->result.end_signal == 0)
			log_error("%s: exited with status %u; giving up after %" PRIu64 " attempts",
				  c->name, code, c->retry + 1);
		return false;
	}
	if (c->result.end == RECORDED_KILLED && !command_options_retry_on(c->options, code)) {
		log_error_hint(LOG_TEXT("%s: not retried: its outcome is unknown after status %u",
					c->name, code),
			       "if running it twice is harmless, list %u in --retry-on", code);
		return false;
	}
	return command_has_same_input(c);
}

enum exit_code once_try(const struct command_options *options, const char *name, char *const *argv,
			bool is_text)
{
	struct keyless_call k = { .held = HELD_OUTPUT_INIT, .is_text = is_text };
	struct once_command *c = &k.command;
	enum exit_code code;

	command_init(c, options, name);
	c->run = (struct recorded_run){ .argv = argv,
					.grace_ms = GRACE_MS,
					.liveness_fd = -1,
					.skips_flush = true,
					.on_wait = on_wait,
					.arg = &k };
	c->output.inherits_out = !held_output_is_needed();
	c->output.inherits_err = true;
	command_block_signals(NULL);
	do
		code = attempt(&k);
	while (code == EXIT_YES && may_retry(&k) && command_pause(c));
	if (code == EXIT_YES)
		code = command_deliver_output(c, &k.held, (enum exit_code)c->result.code);
	held_output_release(&k.held);
	command_release(c);
	return code;
}
