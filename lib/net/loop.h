/*
 * The event loop: one thread, everything on it. A turn goes like this:
 *
 *	1. hooks before the sleep, in the order of their registration
 *	2. sleep until a descriptor, a timer, a signal or finished work wants something
 *	3. descriptors, signals and finished work
 *	4. timers that are due, earliest first: whoever judges a silence has heard what arrived
 *
 *	struct loop *loop = loop_new();
 *	struct loop_timer *beat = loop_timer_new(loop, send_beat, me);
 *	loop_timer_set(beat, loop_now_ms(loop) + 100);
 *	loop_run(loop);                                // until loop_stop
 *	loop_timer_free(beat);
 *	loop_free(loop);
 *
 * Everything may be made, set and freed in any callback, the object's own included; a freed object
 * is never called again. All objects of a loop are freed before it.
 */
#ifndef NET_LOOP_H
#define NET_LOOP_H

#include <stdbool.h>
#include <stdint.h>

struct loop;
struct loop_timer;
struct loop_poll;

typedef void loop_fn(void *arg);

struct loop *loop_new(void);

/* Outside of loop_run only. Waits for background work that are under way. NULL is fine. */
void loop_free(struct loop *loop);

/*
 * Turns until loop_stop, also one that came before. Then it waits for work that is under way and
 * lets its `done` run, without the hooks: when this returns, no other thread touches anything,
 * background work aside. Returns 0.
 */
int loop_run(struct loop *loop);
void loop_stop(struct loop *loop);

/* CLOCK_BOOTTIME, read once a turn: the same for all that happens in it. */
uint64_t loop_now_ms(const struct loop *loop);

/* At most LOOP_HOOKS_MAX. One is taken away again outside of hooks. */
enum {
	LOOP_HOOKS_MAX = 8
};
void loop_before_sleep(struct loop *loop, loop_fn *hook, void *arg);
void loop_remove_hook(struct loop *loop, loop_fn *hook, void *arg);

/* One absolute deadline, off at first. Suspended time counts. */
struct loop_timer *loop_timer_new(struct loop *loop, loop_fn *on_time, void *arg);

/*
 * Calls once when loop_now_ms has reached at_ms, at the end of the turn where that is now or past
 * (one that a timer sets waits for the next millisecond); UINT64_MAX is off. Cheap: no system call
 * where an earlier one is awaited anyway.
 */
void loop_timer_set(struct loop_timer *timer, uint64_t at_ms);
void loop_timer_free(struct loop_timer *timer);

/* Calls for each arrival of a signal; at most LOOP_SIGNALS_MAX, as long as the loop. */
enum {
	LOOP_SIGNALS_MAX = 8
};
void loop_signal(struct loop *loop, int number, loop_fn *on_signal, void *arg);

/* `work` in another thread, several at a time; then `done` on the loop. */
void loop_work(struct loop *loop, loop_fn *work, loop_fn *done, void *arg);

/*
 * Work that may hang for long and that nobody needs at the end, such as a question to a name
 * server. A process in a hurry ends by _exit as long as there is some: exit would wait for it.
 */
void loop_background(struct loop *loop, loop_fn *work, loop_fn *done, void *arg);
bool loop_has_background(const struct loop *loop);

enum loop_event {
	LOOP_READABLE = 1,
	LOOP_WRITABLE = 2,
	LOOP_HANGUP = 4, /* the other side will send nothing more; comes ahead of unread bytes */
};

/* What happened: a sum of loop_event. After an error of the descriptor it is all of them. */
typedef void loop_poll_fn(void *arg, unsigned events);

/*
 * Watches a socket or pipe, which becomes non-blocking and stays the caller's: free this, then
 * close it. Watches nothing at first. NULL where the system has no room for one more.
 */
struct loop_poll *loop_poll_new(struct loop *loop, int fd, loop_poll_fn *on_event, void *arg);

/* Calls each turn as long as one of `events` holds; 0 is off. Cheap where that does not change. */
void loop_poll_set(struct loop_poll *poll, unsigned events);
void loop_poll_free(struct loop_poll *poll);

#endif
