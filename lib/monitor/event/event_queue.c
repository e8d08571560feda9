/*
 * Events wait until the turn of the loop is over, so that no user is called from the middle of a
 * change.
 */
#include "monitor/event/event_queue.h"

#include "base/assert.h"
#include "base/mem.h"
#include "os/clock.h"

#include "base/banned.h"

struct user {
	events_fn *use;
	void *arg;
};

struct events {
	struct loop *loop;
	struct user users[EVENTS_USERS_MAX];
	size_t user_count;
	uint64_t next_number;
	bool is_handing_on;
	size_t count;
	struct event *waiting[EVENTS_MAX];
};

void events_hand_on(struct events *q)
{
	assert(!q->is_handing_on);
	q->is_handing_on = true;
	for (size_t i = 0; i < q->count; i++) {
		for (size_t j = 0; j < q->user_count; j++)
			q->users[j].use(q->users[j].arg, q->waiting[i]);
		event_release(q->waiting[i]);
	}
	q->count = 0;
	q->is_handing_on = false;
}

static void hand_on(void *arg)
{
	events_hand_on(arg);
}

struct event *events_add(struct events *q, const struct event *e)
{
	struct event *copy = event_copy(e);

	assert(!q->is_handing_on);
	if (q->count == EVENTS_MAX)
		events_hand_on(q);
	copy->time_ms = clock_wall_ms();
	if (copy->number == 0)
		copy->number = q->next_number++;
	q->waiting[q->count++] = copy;
	return copy;
}

void events_number_from(struct events *q, uint64_t number)
{
	q->next_number = number;
}

void events_subscribe(struct events *q, events_fn *use, void *arg)
{
	assert(q->user_count < EVENTS_USERS_MAX);
	q->users[q->user_count++] = (struct user){ .use = use, .arg = arg };
}

struct events *events_new(struct loop *loop)
{
	struct events *q = mem_zalloc(1, sizeof(*q));

	q->loop = loop;
	q->next_number = 1;
	loop_before_sleep(loop, hand_on, q);
	return q;
}

void events_free(struct events *q)
{
	if (q == NULL)
		return;
	events_hand_on(q);
	loop_forget_hook(q->loop, hand_on, q);
	mem_free(q);
}
