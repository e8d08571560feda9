/*
 * Creates and owns the action queues for --hook and --restart. They receive their events directly
 * from the journal.
 */
#ifndef MONITOR_ACTION_DISPATCH_H
#define MONITOR_ACTION_DISPATCH_H

#include "base/err.h"
#include "monitor/action/action_queue.h"
#include "process/child_loop.h"

struct dispatch;

struct dispatch_config {
	const char *hook, *restart; /* shell commands; NULL disables that action */
	uint64_t hook_timeout_ms; /* applies to each command */
	int is_newest_only; /* see action_queue.h */
};

/* The parts of the monitor that the queues connect to. */
struct dispatch_context {
	struct loop *loop;
	struct child_loop *children;
	struct event_queue *events;
	struct journal *journal;
	const struct subject_table *subjects;
	loop_fn *on_idle; /* required; called when a queue becomes idle */
	void *arg;
};

/* Check the syntax of the commands. Return 0 or -EINVAL. */
int dispatch_check(const struct dispatch_config *config, struct err *err)
	__attribute__((warn_unused_result));

/* Create the queues for a valid config, which is copied. Call it before journal_open. */
struct dispatch *dispatch_new(const struct dispatch_config *config,
			      const struct dispatch_context *context);

/*
 * Adopt a config that dispatch_check has accepted. Running attempts continue, and queued events get
 * the new command. If an action was removed, each of its queued events gets one more attempt with
 * the old command.
 */
void dispatch_adopt(struct dispatch *d, const struct dispatch_config *config);

/* Free d, which may be NULL, after the loop has stopped. child_loop_free kills the commands. */
void dispatch_free(struct dispatch *d);

/* Return the number of unfinished actions in all queues. */
size_t dispatch_pending_count(const struct dispatch *d);

/* Return whether every queue is idle; see action_queue_is_idle. */
bool dispatch_is_idle(const struct dispatch *d);

/* Write the length of the queues, and the results and durations of attempts, by kind of action. */
void dispatch_write_metrics(const struct dispatch *d, struct metrics_writer *w);

#endif
