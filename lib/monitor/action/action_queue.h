/*
 * Schedules one kind of action, such as a hook or a webhook, for the events that the journal
 * delivers. The actions of one sender run in order; those of different senders run concurrently,
 * at most ACTION_QUEUE_RUNNING_MAX at a time.
 *
 * The result of each attempt is posted as an event, and a sender's next action starts only when
 * that event is durable. After a restart, all unfinished actions therefore run, and only the first
 * one of each sender can be a duplicate. It starts with an attempt number of 2.
 */
#ifndef MONITOR_ACTION_ACTION_QUEUE_H
#define MONITOR_ACTION_ACTION_QUEUE_H

#include "monitor/action/action_retry.h"
#include "monitor/journal/journal.h"

struct action_queue;

enum {
	LIMIT_HOOKS = 100000, /* changes of state that wait for their command */
	ACTION_QUEUE_RUNNING_MAX = 8
};

/* The one that is under way, or next, for one sender. */
struct action_slot {
	const struct event *event;
	struct action_retry retry;
	/* private */
	struct action_queue *owner;
	struct action_slot *next_ready;
	char *name;
	struct action_entry *first, **last;
	uint64_t last_completed; /* number of the last event whose action has completed */
	bool is_cancelled; /* the first event must not be attempted again */
	bool is_running, is_completing; /* completing: the result is not durable yet */
};

/* Begins it; action_finish follows, not in this call. 0 or a negative errno: it cannot be done. */
typedef int action_start_fn(void *arg, struct action_slot *a);

struct action_queue_config {
	struct loop *loop;
	struct event_queue *events; /* receives the results */
	struct journal *journal; /* the queue subscribes to it */
	enum event_kind kind; /* of the events that report results */
	uint8_t step; /* see struct event */
	action_start_fn *start;
	void *start_arg;
	uint64_t block_ms; /* see ACTION_FAILED */
	bool is_newest_only; /* leave out what is outdated when its turn comes */
	bool is_manual; /* run only for action_queue_add, not for every announced event */
	loop_fn *on_idle;
	void *idle_arg;
};

struct action_queue *action_queue_new(const struct action_queue_config *config);

/* NULL is fine. */
void action_queue_free(struct action_queue *s);

/*
 * One more to do. At most LIMIT_HOOKS wait; then a sender's next event takes the place of those of
 * it that wait.
 */
void action_queue_add(struct action_queue *s, struct event *e);

/* Skip any further attempts at this sender's first event. A running attempt is not interrupted. */
void action_queue_cancel(struct action_queue *s, struct span name);

/* Whether something runs or waits for this sender. */
bool action_queue_has_pending(const struct action_queue *s, struct span name);

/* The number of the last event for which it was done, or 0. */
uint64_t action_queue_last_completed(const struct action_queue *s, struct span name);

/* Return the name of the queue for log messages, such as "hook" or "escalate:2". */
const char *action_queue_name(const struct action_queue *s);

/* Finish the current attempt. cause and output are copied into the event that reports it. */
void action_finish(struct action_slot *a, struct event_cause cause, struct span output,
		   enum action_result result);

/* Whether nothing runs or could begin. */
bool action_queue_is_idle(const struct action_queue *s);

/* How many events are left, also those that wait for another attempt. */
size_t action_queue_pending_count(const struct action_queue *s);

#endif
