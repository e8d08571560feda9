/*
 * The way of all events from those who notice something (the monitor, jobs) to those who use it
 * (standard output, hooks), each of which is in a file of its own.
 *
 *	event_queue_subscribe(events, print, me);
 *	event_queue_post(events, &(struct event){ .name = "web1", .state = "down", ... });
 *	...before the loop sleeps: print(me, event)
 *
 * Every subscriber receives every event, in order, and must not block, post events or change the
 * monitor. A slow subscriber retains the event (event_retain) in a bounded queue of its own.
 */
#ifndef MONITOR_EVENT_EVENT_QUEUE_H
#define MONITOR_EVENT_EVENT_QUEUE_H

#include "monitor/event/event.h"
#include "net/loop.h"

struct event_queue;

enum {
	EVENT_QUEUE_SUBSCRIBERS_MAX = 8,
	EVENT_QUEUE_CAPACITY = 256 /* in a turn; when there are more they are handed on at once */
};

typedef void event_fn(void *arg, struct event *e);

/* It uses one of the LOOP_HOOKS_MAX hooks. */
struct event_queue *event_queue_new(struct loop *loop);

/* Hands on what waits, and ends. Before its users do; NULL is fine. */
void event_queue_free(struct event_queue *q);

void event_queue_subscribe(struct event_queue *q, event_fn *on_event, void *arg);

/*
 * The event is copied, and gets its time here, and a number where it has none. Returns the copy,
 * which is the queue's.
 */
struct event *event_queue_post(struct event_queue *q, const struct event *e);

/* The number of the next one that has none; from 1 on, unless that is said. */
void event_queue_set_next_number(struct event_queue *q, uint64_t number);

/* Hands on what waits, now. */
void event_queue_flush(struct event_queue *q);

#endif
