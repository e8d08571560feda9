/*
 * All that a monitor does for announced events, as the options of `hbmon watch` want it.
 */
#ifndef MONITOR_ACTION_DISPATCH_H
#define MONITOR_ACTION_DISPATCH_H

#include "base/err.h"
#include "monitor/action/action_queue.h"

struct reactions;

/* Commands are for the shell; NULL: none. */
struct reactions_config {
	const char *hook, *escalate, *restart;
	uint64_t hook_timeout_ms; /* of each command and request */
	int is_newest_only; /* see actions.h */
	const char *webhook, *webhook_key;
};

/* The config stays the caller's. 0 or a negative errno. */
int reactions_open(struct reactions **out, struct loop *loop, struct events *events,
		   const struct reactions_config *config, loop_fn *on_idle, void *arg,
		   struct err *err) __attribute__((warn_unused_result));

/* Kills what runs. NULL is fine. */
void reactions_free(struct reactions *r);

/* For each event, once it is kept. */
void reactions_hear(struct reactions *r, struct event *e);

/* For the last event of each sender, after a restart. */
void reactions_restore(struct reactions *r, struct event *e);

/* Their queues, which NULL ends: for state.h. */
struct actions *const *reactions_queues(const struct reactions *r);

/* How much is left to do. */
size_t reactions_left(const struct reactions *r);

/* Whether nothing runs or could begin. */
bool reactions_are_idle(const struct reactions *r);

#endif
