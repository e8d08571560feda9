/*
 * Runs the user's hook command (`hbmon watch --hook`) for each event in the action queue, and
 * applies the --hook options.
 *
 * The monitor's standard output is reserved for events, so a command's output is captured and
 * included in the event that reports its result.
 *
 * The action queue exists even without a hook, because it must discard the unfinished actions that
 * the journal holds from a time when there was a hook.
 */
#include "bin/hbmon/action/hook_runner.h"

#include <errno.h>
#include <stdio.h>

#include "base/buf.h"
#include "base/mem.h"
#include "base/num.h"
#include "os/fs/trust.h"
#include "os/log.h"
#include "process/relay/credentials.h"
#include "bin/hbmon/action/command_check.h"
#include "bin/hbmon/control/control.h"

#include "base/banned.h"

enum {
	DEFAULT_TIMEOUT_MS = 30000,
	GRACE_MS = 5000,
	NAME_BYTES = 32,
	OUTPUT_BYTES_MAX = 8192, /* only the tail of the output is kept */
	BLOCK_TIMEOUTS = 10 /* action_policy.block_ms, in multiples of --hook-timeout */
};

/* A running command. */
struct hook_process {
	struct action_slot *action; /* NULL if this entry is free */
	struct output_capture output;
	uint64_t timeout_ms;
};

struct hook_runner {
	struct hook_runner_context context;
	struct action_stats stats;
	bool has_hook; /* in the current configuration */
	char *command;
	char *control_path;
	uint64_t timeout_ms;
	struct action_queue *actions;
	struct hook_process runs[ACTION_QUEUE_RUNNING_MAX];
	struct out json; /* buffer for a command's standard input */
};

/* --- The environment. */

struct hook_environment {
	struct child_variable variables[EVENT_FIELDS_MAX + 3];
	char names[EVENT_FIELDS_MAX][NAME_BYTES];
	char values[EVENT_FIELDS_MAX][EVENT_TEXT_BYTES];
	char attempt[NUM_TEXT_BYTES];
};

/*
 * Fill in a hook's environment: HBMON_FIELD for each visible field of the event, the number of the
 * attempt, and the path of the control socket.
 */
static void build_environment(struct hook_environment *env, const struct action_slot *a,
			      const char *control_path)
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
	env->variables[count++] = (struct child_variable){ CONTROL_VARIABLE, control_path };
	env->variables[count] = (struct child_variable){ NULL, NULL };
}

/* --- Running a command. */

/* Collect a hook's output, keeping only the last OUTPUT_BYTES_MAX bytes. */
static bool on_output(void *arg, int stream, struct span chunk)
{
	struct hook_process *run = arg;

	(void)stream;
	output_capture_add(&run->output, chunk);
	return true;
}

/* Report the end of a hook to the action queue, and log a timeout or failure. */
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
	run->action = NULL; /* marks the entry as unused */
	credentials_mask_log(&run->output);
	action_finish(a, cause, buf_span(&run->output.kept));
}

/* Start the hook for an action, with the event as JSON on its standard input. */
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
		log_error_cause(&err, "not running the hook for %s", a->event->name);
		return r;
	}
	while (run->action != NULL)
		run++; /* the queue's concurrency limit guarantees a free entry */
	output_capture_reset(&run->output);
	calls.arg = run;
	build_environment(&env, a, h->control_path);
	r = child_loop_start(h->context.children, &config, &calls, &task);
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

bool hook_runner_is_idle(const struct hook_runner *h)
{
	return action_queue_is_idle(h->actions);
}

size_t hook_runner_pending_count(const struct hook_runner *h)
{
	return action_queue_pending_count(h->actions);
}

const char *hook_runner_last_failure(const struct hook_runner *h, struct event_cause *cause)
{
	return action_queue_last_failure(h->actions, cause);
}

void hook_runner_write_metrics(const struct hook_runner *h, struct metrics_writer *w)
{
	metrics_gauge(w, "actions_left", "Hooks that are running, queued or waiting for a retry.",
		      hook_runner_pending_count(h));
	metrics_begin(w, "actions_total", METRICS_COUNTER, "Finished attempts at hooks.");
	metrics_sample(w, &(struct metrics_label){ "result", "done" }, 1, h->stats.done);
	metrics_sample(w, &(struct metrics_label){ "result", "failed" }, 1, h->stats.failed);
	metrics_counter(w, "actions_dropped_total",
			"Hooks discarded for newer ones, or with their subject or command.",
			h->stats.dropped);
	metrics_histogram(w, "action_duration_seconds", "Time taken by each attempt at a hook.",
			  &h->stats.durations);
}

/* --- Without a hook. */

/* Store that e needs no action. Otherwise a later start with a hook would run it for e. */
static void skip_without_hook(void *arg, struct event *e)
{
	const struct hook_runner *h = arg;
	const struct event completion = { .name = e->name,
					  .kind = EVENT_HOOK,
					  .type = e->type,
					  .number = e->number,
					  .is_done = true };

	if (!h->has_hook && e->is_announced)
		journal_store(h->context.journal, &completion);
}

static void skip_last_event(void *arg, struct subject *s)
{
	struct event last = subject_last_event(s);

	skip_without_hook(arg, &last);
}

/* A checkpoint repeats the last event of each subject. */
static void on_checkpoint(void *arg)
{
	struct hook_runner *h = arg;

	if (!h->has_hook)
		subject_table_each(h->context.subjects, skip_last_event, h);
}

/* --- Configuration. */

static bool has_subject(void *arg, const struct event *e)
{
	const struct hook_runner *h = arg;
	const struct subject *s =
		subject_table_find(h->context.subjects, span_str(e->name), e->type);

	return s != NULL && s->state != PEER_UNKNOWN;
}

static struct action_queue *new_queue(struct hook_runner *h)
{
	const struct action_queue_config actions = { .loop = h->context.loop,
						     .events = h->context.events,
						     .journal = h->context.journal,
						     .start = start,
						     .has_subject = has_subject,
						     .start_arg = h,
						     .stats = &h->stats,
						     .on_idle = h->context.on_idle,
						     .idle_arg = h->context.arg };

	return action_queue_new(&actions);
}

static void skip_subject(void *arg, struct subject *s)
{
	const struct event last = subject_last_event(s);

	action_queue_skip(arg, &last);
}

uint64_t hook_runner_timeout_ms(const struct hook_runner_config *c)
{
	return c->hook_timeout_ms != 0 ? c->hook_timeout_ms : DEFAULT_TIMEOUT_MS;
}

int hook_runner_check(const struct hook_runner_config *c, struct err *err)
{
	if (c->hook != NULL)
		return command_check("--hook", "--hook", span_str(c->hook), err);
	if (c->hook_timeout_ms != 0)
		return err_set(err, -EINVAL, "--hook-timeout requires --hook");
	return 0;
}

void hook_runner_adopt(struct hook_runner *h, const struct hook_runner_config *c)
{
	uint64_t timeout_ms = hook_runner_timeout_ms(c);
	const struct action_policy policy = { .block_ms = BLOCK_TIMEOUTS * timeout_ms,
					      .is_retired = c->hook == NULL };
	bool is_hook_new = c->hook != NULL && !h->has_hook;

	h->has_hook = c->hook != NULL;
	action_queue_set_policy(h->actions, &policy);
	if (h->has_hook) {
		mem_free(h->command);
		h->command = mem_copy(c->hook, strlen(c->hook));
		h->timeout_ms = timeout_ms;
	}
	/* Mark the events from before the hook as done, or a restart would run it for them. */
	if (is_hook_new)
		subject_table_each(h->context.subjects, skip_subject, h->actions);
}

struct hook_runner *hook_runner_new(const struct hook_runner_config *config,
				    const struct hook_runner_context *context)
{
	struct hook_runner *h = mem_zalloc(1, sizeof(*h));

	h->context = *context;
	out_open(&h->json, -1);
	for (size_t i = 0; i < ACTION_QUEUE_RUNNING_MAX; i++)
		h->runs[i].output = (struct output_capture){ .kept = BUF_INIT(OUTPUT_BYTES_MAX),
							     .keeps_end = true };
	journal_subscribe(context->journal,
			  &(struct journal_subscriber){ .on_event = skip_without_hook,
							.on_checkpoint = on_checkpoint,
							.arg = h });
	h->actions = new_queue(h);
	hook_runner_adopt(h, config);
	return h;
}

void hook_runner_set_control(struct hook_runner *h, char *path)
{
	h->control_path = path;
}

void hook_runner_free(struct hook_runner *h)
{
	if (h == NULL)
		return;
	for (size_t i = 0; i < ACTION_QUEUE_RUNNING_MAX; i++)
		buf_release(&h->runs[i].output.kept);
	out_release(&h->json);
	action_queue_free(h->actions);
	mem_free(h->command);
	mem_free(h->control_path);
	mem_free(h);
}
