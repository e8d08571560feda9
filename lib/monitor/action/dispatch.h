/*
 * All that a monitor does for announced events, as the options of `hbmon watch` want it.
 */
#ifndef MONITOR_ACTION_DISPATCH_H
#define MONITOR_ACTION_DISPATCH_H

#include "base/err.h"
#include "monitor/action/action_queue.h"

struct dispatch;

/* Commands are for the shell; NULL: none. */
struct dispatch_config {
	const char *hook, *escalate, *restart;
	uint64_t hook_timeout_ms; /* of each command and request */
	int is_newest_only; /* see actions.h */
	const char *webhook, *webhook_key;
};

/* The config stays the caller's. 0 or a negative errno. */
int dispatch_open(struct dispatch **out, struct loop *loop, struct event_queue *events,
		  const struct dispatch_config *config, loop_fn *on_idle, void *arg,
		  struct err *err) __attribute__((warn_unused_result));

/* Kills what runs. NULL is fine. */
void dispatch_free(struct dispatch *r);

/* For each event, once it is kept. */
void dispatch_on_event(struct dispatch *r, struct event *e);

/* For the last event of each sender, after a restart. */
void dispatch_restore(struct dispatch *r, struct event *e);

/* Their queues, which NULL ends: for state.h. */
struct action_queue *const *dispatch_queues(const struct dispatch *r);

/* How much is left to do. */
size_t dispatch_pending_count(const struct dispatch *r);

/* Whether nothing runs or could begin. */
bool dispatch_is_idle(const struct dispatch *r);

#endif
