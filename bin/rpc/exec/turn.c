/*
 * Limits how many commands of each method run at once. Each run waits in its method's queue for a
 * permit, called a turn, and turns are granted in order of arrival.
 *
 * A method has a queue only while it has running or waiting commands. An empty queue is freed
 * later, by a timer, so that a callback cannot free the queue from which it is being called.
 */
#include "bin/rpc/exec/turn.h"

#include <string.h>

#include "base/mem.h"
#include "collections/list.h"

#include "base/banned.h"

struct turn {
	struct turn *next, **prev_next; /* in queue->granted or queue->waiting */
	struct queue *queue;
	loop_fn *on_granted;
	void *arg;
	bool is_granted;
};

struct queue {
	struct queue *next, **prev_next;
	struct turns *owner;
	struct turn *granted, *waiting, **waiting_end;
	uint64_t granted_count;
	uint64_t limit; /* 0: none */
	char name[];
};

struct turns {
	struct loop *loop;
	struct loop_timer *timer;
	struct queue *queues;
};

static struct queue *find_queue(const struct turns *all, const char *name)
{
	struct queue *q = all->queues;

	while (q != NULL && strcmp(q->name, name) != 0)
		q = q->next;
	return q;
}

static struct turn *new_turn(struct turns *all, const char *name)
{
	struct turn *t = mem_zalloc(1, sizeof(*t));
	struct queue *q = find_queue(all, name);

	if (q == NULL) {
		q = mem_zalloc(1, sizeof(*q) + strlen(name) + 1);
		memcpy(q->name, name, strlen(name));
		q->owner = all;
		q->waiting_end = &q->waiting;
		LIST_PUSH(&all->queues, q);
	}
	t->queue = q;
	return t;
}

static void grant(struct turn *t)
{
	t->is_granted = true;
	LIST_PUSH(&t->queue->granted, t);
	t->queue->granted_count++;
}

static void unlink_turn(struct turn *t)
{
	struct queue *q = t->queue;

	if (q->waiting_end == &t->next)
		q->waiting_end = t->prev_next;
	LIST_UNLINK(t);
	if (t->is_granted)
		q->granted_count--;
}

static bool is_below_limit(const struct queue *q, uint64_t limit)
{
	return limit == 0 || q->granted_count < limit;
}

/* Grant waiting turns as far as the limit of each method allows, and free the empty queues. */
static void serve_queues(void *arg)
{
	struct turns *all = arg;

	for (struct queue *next, *q = all->queues; q != NULL; q = next) {
		while (q->waiting != NULL && is_below_limit(q, q->limit)) {
			struct turn *t = q->waiting;

			unlink_turn(t);
			grant(t);
			t->on_granted(t->arg);
		}
		next = q->next;
		if (q->granted == NULL && q->waiting == NULL) {
			LIST_UNLINK(q);
			mem_free(q);
		}
	}
}

static void serve_soon(struct turns *all)
{
	loop_timer_set(all->timer, loop_now_ms(all->loop));
}

struct turns *turns_new(struct loop *loop)
{
	struct turns *all = mem_zalloc(1, sizeof(*all));

	all->loop = loop;
	all->timer = loop_timer_new(loop, serve_queues, all);
	return all;
}

static void free_list(struct turn *t)
{
	for (struct turn *next; t != NULL; t = next) {
		next = t->next;
		mem_free(t);
	}
}

void turns_free(struct turns *all)
{
	if (all == NULL)
		return;
	for (struct queue *next, *q = all->queues; q != NULL; q = next) {
		next = q->next;
		free_list(q->granted);
		free_list(q->waiting);
		mem_free(q);
	}
	loop_timer_free(all->timer);
	mem_free(all);
}

void turns_set_limit(struct turns *all, const struct method *method)
{
	struct queue *q = find_queue(all, method->name);

	if (q == NULL)
		return;
	q->limit = method->concurrency;
	serve_soon(all);
}

bool turns_have_room(const struct turns *all, const struct method *method)
{
	const struct queue *q = find_queue(all, method->name);

	return q == NULL || (q->waiting == NULL && is_below_limit(q, method->concurrency));
}

struct turn *turn_new(struct turns *all, const struct method *method, loop_fn *on_granted,
		      void *arg)
{
	struct turn *t = new_turn(all, method->name);
	struct queue *q = t->queue;

	q->limit = method->concurrency;
	if (turns_have_room(all, method)) {
		grant(t);
		return t;
	}
	t->on_granted = on_granted;
	t->arg = arg;
	t->prev_next = q->waiting_end;
	*q->waiting_end = t;
	q->waiting_end = &t->next;
	serve_soon(all); /* the limit may have been raised */
	return t;
}

struct turn *turn_adopt(struct turns *all, const char *method_name)
{
	struct turn *t = new_turn(all, method_name);

	grant(t);
	return t;
}

bool turn_is_granted(const struct turn *t)
{
	return t->is_granted;
}

void turn_free(struct turn *t)
{
	if (t == NULL)
		return;
	unlink_turn(t);
	serve_soon(t->queue->owner);
	mem_free(t);
}
