/*
 * Applies the --hook options, also on reload, and exports the metrics of the hook. Its action queue
 * receives the events directly from the journal.
 */
#ifndef MONITOR_ACTION_DISPATCH_H
#define MONITOR_ACTION_DISPATCH_H

#include "base/err.h"
#include "monitor/action/action_queue.h"
#include "process/child_loop.h"

struct dispatch;

struct dispatch_config {
	const char *hook; /* a shell command, or NULL for none */
	uint64_t hook_timeout_ms; /* applies to each attempt */
	int is_newest_only; /* see action_queue.h */
};

/* The parts of the monitor that the queue connects to. */
struct dispatch_context {
	struct loop *loop;
	struct child_loop *children;
	struct event_queue *events;
	struct journal *journal;
	const struct subject_table *subjects;
	loop_fn *on_idle; /* required; called when the queue becomes idle */
	void *arg;
};

/* Check the syntax of the command. Return 0 or -EINVAL. */
int dispatch_check(const struct dispatch_config *config, struct err *err)
	__attribute__((warn_unused_result));

/* Create the dispatcher for a valid config, which is copied. Call it before journal_open. */
struct dispatch *dispatch_new(const struct dispatch_config *config,
			      const struct dispatch_context *context);

/*
 * Adopt a config that dispatch_check has accepted. Running attempts continue, and queued events get
 * the new command. If the hook was removed, each of its queued events gets one more attempt with
 * the old command.
 */
void dispatch_adopt(struct dispatch *d, const struct dispatch_config *config);

/* Free d, which may be NULL, after the loop has stopped. child_loop_free kills the commands. */
void dispatch_free(struct dispatch *d);

/* Return the number of unfinished actions. */
size_t dispatch_pending_count(const struct dispatch *d);

/* Return whether the queue is idle; see action_queue_is_idle. */
bool dispatch_is_idle(const struct dispatch *d);

/* Write the length of the queue, and the results and durations of attempts. */
void dispatch_write_metrics(const struct dispatch *d, struct metrics_writer *w);

#endif
