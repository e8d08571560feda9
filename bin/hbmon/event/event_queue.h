/*
 * Delivers a monitor's events from their producers to subscribers such as standard output and the
 * journal. The producers are the subject table, which posts state changes, and the action queue,
 * which posts the results of hooks.
 *
 *	event_queue_subscribe(events, print, me);
 *	event_queue_post(events, &(struct event){ .name = "web1", .state = PEER_DOWN, ... });
 *	...before the loop sleeps: print(me, event)
 *
 * Every subscriber receives every event, in order. Its callback must not block, post events or
 * change the monitor. A subscriber that cannot handle an event at once keeps a reference to it
 * (event_retain) in a bounded queue of its own.
 */
#ifndef HBMON_EVENT_EVENT_QUEUE_H
#define HBMON_EVENT_EVENT_QUEUE_H

#include "net/loop.h"
#include "bin/hbmon/event/event.h"

struct event_queue;

enum {
	EVENT_QUEUE_SUBSCRIBERS_MAX = 8,
	EVENT_QUEUE_CAPACITY = 256 /* per loop iteration; a full queue is flushed immediately */
};

typedef void event_fn(void *arg, struct event *e);

/* Create a queue. It occupies one of the loop's LOOP_HOOKS_MAX hooks. */
struct event_queue *event_queue_new(struct loop *loop);

/* Deliver the pending events and free q, which may be NULL. Its subscribers must still exist. */
void event_queue_free(struct event_queue *q);

/* Add a subscriber, up to EVENT_QUEUE_SUBSCRIBERS_MAX. */
void event_queue_subscribe(struct event_queue *q, event_fn *on_event, void *arg);

/*
 * Queue a copy of e with the current time, and assign the next number if e->number is 0. Return the
 * copy, which the queue owns. It is valid until delivery, which the next event_queue_post may
 * trigger.
 */
struct event *event_queue_post(struct event_queue *q, const struct event *e);

/* Set the next number to assign. Numbers start at 1 by default. */
void event_queue_set_next_number(struct event_queue *q, uint64_t number);

/* Deliver the pending events now. */
void event_queue_flush(struct event_queue *q);

#endif
