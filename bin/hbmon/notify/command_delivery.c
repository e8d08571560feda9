/*
 * Delivers an alert by running a receiver's shell command, and writing the message to the command's
 * standard input.
 *
 * If the command fails, the last part of its output is included in the error message.
 */
#include "bin/hbmon/notify/command_delivery.h"

#include <ctype.h>
#include <stdio.h>

#include "base/mem.h"
#include "base/num.h"
#include "os/fs/trust.h"
#include "process/child_loop.h"
#include "process/relay/credentials.h"
#include "bin/hbmon/notify/wording.h"

#include "base/banned.h"

enum {
	GRACE_MS = 1000,
	CAPTURE_BYTES = 4096, /* more than is shown, so that a URL is masked before it is cut */
	OUTPUT_BYTES = 250,
	NAME_BYTES = 32
};

struct command_delivery {
	struct command_delivery_config config; /* input is the part that remains to be written */
	struct child_task *task;
	struct output_capture output;
};

static void write_input(void *arg)
{
	struct command_delivery *d = arg;

	d->config.input = span_from(d->config.input, child_task_write(d->task, d->config.input));
	if (d->config.input.len == 0)
		child_task_end_input(d->task);
}

static bool on_output(void *arg, int, struct span piece)
{
	struct command_delivery *d = arg;

	output_capture_add(&d->output, piece);
	return true;
}

/* Return the last OUTPUT_BYTES of the output, masked, with spaces for control characters. */
static struct span shown_output(struct output_capture *output)
{
	credentials_mask_log(output);
	for (size_t i = 0; i < output->kept.size; i++)
		if ((unsigned char)output->kept.data[i] < ' ')
			output->kept.data[i] = ' ';
	return span_trim(wording_tail(buf_span(&output->kept), OUTPUT_BYTES));
}

/* Report the end of the command to the caller, with its output if it has failed, and free d. */
static void on_end(void *arg, const struct child_result *result)
{
	struct command_delivery *d = arg;
	struct span output = shown_output(&d->output);
	const char *colon = output.len > 0 ? ": " : "";
	const char *text = output.len > 0 ? output.data : "";
	const bool is_rejected = false; /* the failure of a command is never final */
	bool has_failed;
	char time[NUM_TEXT_BYTES];
	struct err err;

	if (result->is_late)
		(void)err_set(&err, 0, "timed out after %s%s%.*s",
			      num_duration_text(d->config.timeout_ms, time), colon, (int)output.len,
			      text);
	else
		(void)err_set(&err, 0, "exit status %u%s%.*s", result->code, colon, (int)output.len,
			      text);
	has_failed = result->is_late || result->code != 0;
	d->config.on_done(d->config.arg, has_failed ? &err : NULL, is_rejected);
	buf_release(&d->output.kept);
	mem_free(d);
}

int command_delivery_start(struct command_delivery **out,
			   const struct command_delivery_config *config, struct err *err)
{
	struct command_delivery *d = mem_zalloc(1, sizeof(*d));
	struct child_variable variables[MESSAGE_FIELDS + 1] = { { NULL, NULL } };
	char names[MESSAGE_FIELDS][NAME_BYTES];
	const struct child_config child = { .shell = config->command,
					    .variables = variables,
					    .streams = { CHILD_PIPE, CHILD_PIPE, CHILD_PIPE },
					    .has_group = true,
					    .timeout_ms = config->timeout_ms,
					    .grace_ms = GRACE_MS };
	const struct child_callbacks calls = {
		.on_output = on_output, .on_room = write_input, .on_end = on_end, .arg = d
	};
	int r = trust_check_command(config->command, NULL, err);

	if (r < 0) {
		mem_free(d);
		return r;
	}
	/* Pass each field of the message in a variable, such as HBMON_SUMMARY. */
	for (size_t i = 0; i < MESSAGE_FIELDS; i++) {
		(void)snprintf(names[i], NAME_BYTES, "HBMON_%s", message_field_names[i]);
		for (char *c = names[i]; *c != '\0'; c++)
			*c = (char)toupper((unsigned char)*c);
		variables[i] = (struct child_variable){ names[i], config->message->fields[i] };
	}
	d->config = *config;
	d->output = (struct output_capture){ .kept = BUF_INIT(CAPTURE_BYTES), .keeps_end = true };
	r = child_loop_start(config->children, &child, &calls, &d->task);
	if (r < 0) {
		mem_free(d);
		return err_wrap(err, child_explain(NULL, r, err), "cannot start the command");
	}
	write_input(d);
	*out = d;
	return 0;
}

void command_delivery_cancel(struct command_delivery *d)
{
	if (d == NULL)
		return;
	child_task_cancel(d->task);
	buf_release(&d->output.kept);
	mem_free(d);
}
