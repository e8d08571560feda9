/*
 * The way of all events from those who notice something (the monitor, jobs) to those who use it
 * (standard output, hooks), each of which is in a file of its own.
 *
 *	events_subscribe(events, print, me);
 *	events_add(events, &(struct event){ .name = "web1", .state = "down", ... });
 *	...before the loop sleeps: print(me, event)
 *
 * Every user gets every event, in order, and returns at once: one that is slow keeps the event
 * (event_keep) in a queue of its own, which has a cap. Meanwhile it neither adds events nor changes
 * the monitor.
 */
#ifndef MONITOR_EVENT_EVENT_QUEUE_H
#define MONITOR_EVENT_EVENT_QUEUE_H

#include "monitor/event/event.h"
#include "net/loop.h"

struct events;

enum {
	EVENTS_USERS_MAX = 8,
	EVENTS_MAX = 256 /* in a turn; when there are more they are handed on at once */
};

typedef void events_fn(void *arg, struct event *e);

/* It uses one of the LOOP_HOOKS_MAX hooks. */
struct events *events_new(struct loop *loop);

/* Hands on what waits, and ends. Before its users do; NULL is fine. */
void events_free(struct events *q);

void events_subscribe(struct events *q, events_fn *use, void *arg);

/*
 * The event is copied, and gets its time here, and a number where it has none. Returns the copy,
 * which is the queue's.
 */
struct event *events_add(struct events *q, const struct event *e);

/* The number of the next one that has none; from 1 on, unless that is said. */
void events_number_from(struct events *q, uint64_t number);

/* Hands on what waits, now. */
void events_hand_on(struct events *q);

#endif
