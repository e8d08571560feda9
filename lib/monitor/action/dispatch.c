/*
 * The runner and its queue are created when a configuration first has a hook. They are kept from
 * then on, so that a reload never discards queued events.
 */
#include "monitor/action/dispatch.h"

#include "base/mem.h"
#include "monitor/action/command_check.h"
#include "monitor/action/hook_runner.h"

#include "base/banned.h"

enum {
	BLOCK_TIMEOUTS = 10 /* action_policy.block_ms, in multiples of --hook-timeout */
};

struct dispatch {
	struct dispatch_context context;
	struct action_stats stats;
	bool has_hook; /* in the current configuration */
	struct hook_runner *runner; /* NULL until it is needed */
};

bool dispatch_is_idle(const struct dispatch *d)
{
	return d->runner == NULL || action_queue_is_idle(hook_runner_queue(d->runner));
}

size_t dispatch_pending_count(const struct dispatch *d)
{
	return d->runner == NULL ? 0 : action_queue_pending_count(hook_runner_queue(d->runner));
}

void dispatch_write_metrics(const struct dispatch *d, struct metrics_writer *w)
{
	metrics_gauge(w, "actions_left", "Hooks that are running, queued or waiting for a retry.",
		      dispatch_pending_count(d));
	metrics_begin(w, "actions_total", METRICS_COUNTER, "Finished attempts at hooks.");
	metrics_sample(w, &(struct metrics_label){ "result", "done" }, 1, d->stats.done);
	metrics_sample(w, &(struct metrics_label){ "result", "failed" }, 1, d->stats.failed);
	metrics_counter(w, "actions_dropped_total",
			"Hooks discarded because they blocked newer ones or the queue was full.",
			d->stats.dropped);
	metrics_begin(w, "action_duration_seconds", METRICS_HISTOGRAM,
		      "Time taken by each attempt at a hook.");
	metrics_histogram_sample(w, NULL, 0, &d->stats.durations);
}

/* --- Configuration. */

static struct hook_runner *new_runner(struct dispatch *d)
{
	const struct action_queue_config actions = { .loop = d->context.loop,
						     .events = d->context.events,
						     .journal = d->context.journal,
						     .stats = &d->stats,
						     .on_idle = d->context.on_idle,
						     .idle_arg = d->context.arg };

	return hook_runner_new(&(struct hook_runner_config){ .actions = actions,
							     .children = d->context.children });
}

static void skip_subject(void *arg, struct subject *s)
{
	const struct event last = subject_last_event(s);

	action_queue_skip(arg, &last);
}

int dispatch_check(const struct dispatch_config *c, struct err *err)
{
	return c->hook == NULL ? 0 : command_check("--hook", span_str(c->hook), err);
}

void dispatch_adopt(struct dispatch *d, const struct dispatch_config *c)
{
	const struct action_policy policy = { .block_ms = BLOCK_TIMEOUTS * c->hook_timeout_ms,
					      .is_newest_only = c->is_newest_only != 0,
					      .is_retired = c->hook == NULL };
	bool is_added = c->hook != NULL && !d->has_hook;

	d->has_hook = c->hook != NULL;
	if (d->runner == NULL && !d->has_hook)
		return;
	if (d->runner == NULL)
		d->runner = new_runner(d);
	action_queue_set_policy(hook_runner_queue(d->runner), &policy);
	if (d->has_hook)
		hook_runner_set_command(d->runner, span_str(c->hook), c->hook_timeout_ms);
	/* After a restart, the events from before the hook was added would look unfinished. */
	if (is_added)
		subject_table_each(d->context.subjects, skip_subject, hook_runner_queue(d->runner));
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
	hook_runner_free(d->runner);
	mem_free(d);
}
