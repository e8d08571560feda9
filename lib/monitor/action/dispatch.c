/*
 * Each kind of action has its own queue, so a slow or failing action does not delay the others. A
 * queue is created when a configuration first needs it, and is kept from then on, so that a reload
 * never discards its events.
 */
#include "monitor/action/dispatch.h"

#include "base/mem.h"
#include "monitor/action/command_check.h"
#include "monitor/action/hook_runner.h"
#include "monitor/action/restarter.h"

#include "base/banned.h"

enum {
	HOOK,
	RESTART,
	KINDS
};

enum {
	BLOCK_TIMEOUTS = 10 /* action_policy.block_ms, in multiples of --hook-timeout */
};

static const enum event_kind kinds[KINDS] = { [HOOK] = EVENT_HOOK, [RESTART] = EVENT_RESTART };

struct dispatch {
	struct dispatch_context context;
	struct restarter *restarter;
	struct action_stats stats[KINDS];
	bool has_hook; /* in the current configuration */
	struct hook_runner *runners[KINDS]; /* NULL until they are needed */
};

bool dispatch_is_idle(const struct dispatch *d)
{
	for (size_t i = 0; i < KINDS; i++)
		if (d->runners[i] != NULL &&
		    !action_queue_is_idle(hook_runner_queue(d->runners[i])))
			return false;
	return true;
}

static size_t pending_of_kind(const struct dispatch *d, size_t kind)
{
	return d->runners[kind] == NULL
		       ? 0
		       : action_queue_pending_count(hook_runner_queue(d->runners[kind]));
}

size_t dispatch_pending_count(const struct dispatch *d)
{
	return pending_of_kind(d, HOOK) + pending_of_kind(d, RESTART);
}

void dispatch_write_metrics(const struct dispatch *d, struct metrics_writer *w)
{
	struct metrics_label actions[KINDS];

	for (size_t i = 0; i < KINDS; i++)
		actions[i] = (struct metrics_label){ "action", event_kind_names[kinds[i]] };
	metrics_begin(w, "actions_left", METRICS_GAUGE,
		      "Actions that are running, queued or waiting for a retry.");
	for (size_t i = 0; i < KINDS; i++)
		metrics_sample(w, &actions[i], 1, pending_of_kind(d, i));
	metrics_begin(w, "actions_total", METRICS_COUNTER, "Finished attempts at actions.");
	for (size_t i = 0; i < KINDS; i++) {
		const struct metrics_label done[] = { actions[i], { "result", "done" } };
		const struct metrics_label failed[] = { actions[i], { "result", "failed" } };

		metrics_sample(w, done, 2, d->stats[i].done);
		metrics_sample(w, failed, 2, d->stats[i].failed);
	}
	metrics_begin(w, "actions_dropped_total", METRICS_COUNTER,
		      "Actions discarded because they blocked newer ones or the queue was full.");
	for (size_t i = 0; i < KINDS; i++)
		metrics_sample(w, &actions[i], 1, d->stats[i].dropped);
	metrics_begin(w, "action_duration_seconds", METRICS_HISTOGRAM,
		      "Time taken by each attempt at an action.");
	for (size_t i = 0; i < KINDS; i++)
		metrics_histogram_sample(w, &actions[i], 1, &d->stats[i].durations);
}

/* --- Configuration. */

static struct hook_runner *new_runner(struct dispatch *d, size_t kind)
{
	const struct action_queue_config actions = { .loop = d->context.loop,
						     .events = d->context.events,
						     .journal = d->context.journal,
						     .kind = kinds[kind],
						     .stats = &d->stats[kind],
						     .is_manual = kind == RESTART,
						     .on_idle = d->context.on_idle,
						     .idle_arg = d->context.arg };

	return hook_runner_new(&(struct hook_runner_config){ .actions = actions,
							     .children = d->context.children,
							     .starts_daemon = kind == RESTART });
}

/* Apply the configuration of one kind of action. Return its queue, or NULL if command is NULL. */
static struct action_queue *set_command(struct dispatch *d, size_t kind, const char *command,
					const struct dispatch_config *c)
{
	const struct action_policy policy = { .block_ms = BLOCK_TIMEOUTS * c->hook_timeout_ms,
					      .is_newest_only = c->is_newest_only != 0,
					      .is_retired = command == NULL };

	if (d->runners[kind] == NULL && command == NULL)
		return NULL;
	if (d->runners[kind] == NULL)
		d->runners[kind] = new_runner(d, kind);
	action_queue_set_policy(hook_runner_queue(d->runners[kind]), &policy);
	if (command == NULL)
		return NULL;
	hook_runner_set_command(d->runners[kind], span_str(command), c->hook_timeout_ms);
	return hook_runner_queue(d->runners[kind]);
}

static void skip_subject(void *arg, struct subject *s)
{
	const struct event last = subject_last_event(s);

	action_queue_skip(arg, &last);
}

int dispatch_check(const struct dispatch_config *c, struct err *err)
{
	int r = c->hook == NULL ? 0 : command_check("--hook", span_str(c->hook), err);

	if (r == 0 && c->restart != NULL)
		r = command_check("--restart", span_str(c->restart), err);
	return r;
}

void dispatch_adopt(struct dispatch *d, const struct dispatch_config *c)
{
	struct action_queue *hooks = set_command(d, HOOK, c->hook, c);
	struct action_queue *restarts = set_command(d, RESTART, c->restart, c);

	/* After a restart, the events from before the hook was added would look unfinished. */
	if (hooks != NULL && !d->has_hook)
		subject_table_each(d->context.subjects, skip_subject, hooks);
	d->has_hook = hooks != NULL;
	/* It subscribes to the journal last, because the queues must be restored before it adds. */
	if (d->restarter == NULL)
		d->restarter = restarter_new(
			&(struct restarter_config){ .loop = d->context.loop,
						    .journal = d->context.journal,
						    .subjects = d->context.subjects });
	restarter_set_queue(d->restarter, restarts);
}

struct dispatch *dispatch_new(const struct dispatch_config *config,
			      const struct dispatch_context *context)
{
	struct dispatch *d = mem_zalloc(1, sizeof(*d));

	d->context = *context;
	dispatch_adopt(d, config);
	return d;
}

void dispatch_free(struct dispatch *d)
{
	if (d == NULL)
		return;
	restarter_free(d->restarter);
	for (size_t i = 0; i < KINDS; i++)
		hook_runner_free(d->runners[i]);
	mem_free(d);
}
