/*
 * The monitor's standard output is reserved for events, so a command's output is captured and
 * included in the event that reports its result.
 */
#include "monitor/action/hook_runner.h"

#include <stdio.h>

#include "base/buf.h"
#include "base/mem.h"
#include "base/num.h"
#include "os/log.h"
#include "os/trust.h"

#include "base/banned.h"

enum {
	GRACE_MS = 5000,
	NAME_BYTES = 32
};

/* A running command. */
struct hook_process {
	struct action_slot *action; /* NULL if this entry is free */
	struct buf output;
	uint64_t timeout_ms;
};

struct hook_runner {
	struct hook_runner_config config;
	char *command;
	uint64_t timeout_ms;
	struct action_queue *actions;
	struct hook_process runs[ACTION_QUEUE_RUNNING_MAX];
	struct out json; /* buffer for a command's standard input */
};

/* --- The environment. */

struct hook_environment {
	struct child_variable variables[EVENT_FIELDS_MAX + 2];
	char names[EVENT_FIELDS_MAX][NAME_BYTES];
	char values[EVENT_FIELDS_MAX][EVENT_TEXT_BYTES];
	char attempt[NUM_TEXT_BYTES];
};

static void build_environment(struct hook_environment *env, const struct action_slot *a)
{
	const struct event_field *f = event_fields;
	size_t count = 0;

	for (; f->name != NULL && !f->is_hidden; f++, count++) {
		int size = snprintf(env->names[count], NAME_BYTES, "HBMON_%s", f->name);

		for (int i = 0; i < size && i < NAME_BYTES; i++)
			env->names[count][i] = (char)toupper(env->names[count][i]);
		env->variables[count] = (struct child_variable){
			env->names[count], event_field_text(a->event, f, env->values[count]).data
		};
	}
	env->attempt[num_put(a->attempt, env->attempt)] = '\0';
	env->variables[count++] = (struct child_variable){ "HBMON_ATTEMPT", env->attempt };
	env->variables[count] = (struct child_variable){ NULL, NULL };
}

/* --- Running a command. */

static bool on_output(void *arg, int stream, struct span chunk)
{
	struct hook_process *run = arg;
	struct buf *b = &run->output;

	(void)stream;
	if (chunk.len > HOOK_RUNNER_OUTPUT_BYTES_MAX)
		chunk = span_from(chunk, chunk.len - HOOK_RUNNER_OUTPUT_BYTES_MAX);
	if (chunk.len > buf_left(b)) {
		struct span kept = span_from(buf_span(b), chunk.len - buf_left(b));
		struct buf rest = BUF_INIT(HOOK_RUNNER_OUTPUT_BYTES_MAX);

		buf_add(&rest, kept);
		buf_move(b, &rest);
	}
	buf_add(b, chunk);
	return true;
}

static void on_end(void *arg, const struct child_result *result)
{
	struct hook_process *run = arg;
	struct action_slot *a = run->action;
	struct event_cause cause = { .kind = CAUSE_TIMEOUT };
	char time[NUM_TEXT_BYTES];

	if (result->is_late) {
		log_warning("--hook: %s, %s: timed out after %s", a->event->name,
			    peer_state_names[a->event->state],
			    num_duration_text(run->timeout_ms, time));
	} else {
		cause = (struct event_cause){ .kind = CAUSE_EXIT,
					      .status = (uint16_t)result->code };
		if (result->code != 0)
			log_warning("--hook: %s, %s: exit status %u", a->event->name,
				    peer_state_names[a->event->state], result->code);
	}
	run->action = NULL;
	action_finish(a, cause, buf_span(&run->output));
}

static int start(void *arg, struct action_slot *a)
{
	struct hook_runner *h = arg;
	struct hook_process *run = h->runs;
	struct hook_environment env;
	struct child_config config = { .shell = h->command,
				       .variables = env.variables,
				       .streams = { CHILD_PIPE, CHILD_PIPE, CHILD_PIPE },
				       .has_group = true,
				       .timeout_ms = h->timeout_ms,
				       .grace_ms = GRACE_MS };
	struct child_callbacks calls = { .on_output = on_output, .on_end = on_end };
	struct child_task *task;
	struct err err;
	int r = trust_check_command(h->command, NULL, &err);

	if (r < 0) {
		log_error("not running the hook for %s: %s", a->event->name, err.text);
		return r;
	}
	while (run->action != NULL)
		run++; /* the queue's concurrency limit guarantees a free entry */
	buf_reset(&run->output);
	calls.arg = run;
	build_environment(&env, a);
	r = child_loop_start(h->config.children, &config, &calls, &task);
	if (r < 0) {
		log_error("--hook: %s, %s: cannot start the command", a->event->name,
			  peer_state_names[a->event->state]);
		return r;
	}
	run->action = a;
	run->timeout_ms = h->timeout_ms;
	event_write(a->event, &h->json, ROW_JSON);
	(void)child_task_write(task, out_drain(&h->json)); /* an event fits in a pipe */
	child_task_end_input(task);
	return 0;
}

const char *hook_runner_validate_command(const char *command)
{
	return command[0] == '\0' ? "the command is empty; hint: check for an unset shell "
				    "variable"
				  : NULL;
}

struct hook_runner *hook_runner_new(const struct hook_runner_config *config)
{
	struct hook_runner *h = mem_zalloc(1, sizeof(*h));
	struct action_queue_config actions = config->actions;

	h->config = *config;
	out_open(&h->json, -1);
	for (size_t i = 0; i < ACTION_QUEUE_RUNNING_MAX; i++)
		buf_init(&h->runs[i].output, HOOK_RUNNER_OUTPUT_BYTES_MAX);
	actions.start = start;
	actions.start_arg = h;
	h->actions = action_queue_new(&actions);
	return h;
}

void hook_runner_set_command(struct hook_runner *h, struct span command, uint64_t timeout_ms)
{
	mem_free(h->command);
	h->command = mem_copy(command.data, command.len);
	h->timeout_ms = timeout_ms;
}

void hook_runner_free(struct hook_runner *h)
{
	if (h == NULL)
		return;
	for (size_t i = 0; i < ACTION_QUEUE_RUNNING_MAX; i++)
		buf_release(&h->runs[i].output);
	out_release(&h->json);
	action_queue_free(h->actions);
	mem_free(h->command);
	mem_free(h);
}

struct action_queue *hook_runner_queue(const struct hook_runner *h)
{
	return h->actions;
}
