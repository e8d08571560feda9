/*
 * Numbers the events of a monitor, and delivers them to all subscribers in order.
 *
 * Events are delivered at the end of the loop iteration, so that subscribers do not run in the
 * middle of a state change. The exception is a full queue, which event_queue_post delivers first.
 */
#include "bin/hbmon/event/event_queue.h"

#include "base/assert.h"
#include "base/mem.h"
#include "os/clock.h"

#include "base/banned.h"

struct event_subscriber {
	event_fn *on_event;
	void *arg;
};

struct event_queue {
	struct loop *loop;
	struct event_subscriber subscribers[EVENT_QUEUE_SUBSCRIBERS_MAX];
	size_t subscriber_count;
	uint64_t next_number;
	bool is_flushing;
	size_t count;
	struct event *pending[EVENT_QUEUE_CAPACITY];
};

void event_queue_flush(struct event_queue *q)
{
	assert(!q->is_flushing);
	q->is_flushing = true;
	for (size_t i = 0; i < q->count; i++) {
		for (size_t j = 0; j < q->subscriber_count; j++)
			q->subscribers[j].on_event(q->subscribers[j].arg, q->pending[i]);
		event_release(q->pending[i]);
	}
	q->count = 0;
	q->is_flushing = false;
}

static void flush_before_sleep(void *arg)
{
	event_queue_flush(arg);
}

struct event *event_queue_post(struct event_queue *q, const struct event *e)
{
	struct event *copy = event_copy(e);

	assert(!q->is_flushing);
	if (q->count == EVENT_QUEUE_CAPACITY)
		event_queue_flush(q);
	copy->time_ms = clock_wall_ms();
	if (copy->number == 0)
		copy->number = q->next_number++;
	q->pending[q->count++] = copy;
	return copy;
}

void event_queue_set_next_number(struct event_queue *q, uint64_t number)
{
	q->next_number = number;
}

void event_queue_subscribe(struct event_queue *q, event_fn *on_event, void *arg)
{
	assert(q->subscriber_count < EVENT_QUEUE_SUBSCRIBERS_MAX);
	q->subscribers[q->subscriber_count++] =
		(struct event_subscriber){ .on_event = on_event, .arg = arg };
}

struct event_queue *event_queue_new(struct loop *loop)
{
	struct event_queue *q = mem_zalloc(1, sizeof(*q));

	q->loop = loop;
	q->next_number = 1;
	loop_before_sleep(loop, flush_before_sleep, q);
	return q;
}

void event_queue_free(struct event_queue *q)
{
	if (q == NULL)
		return;
	event_queue_flush(q);
	loop_remove_hook(q->loop, flush_before_sleep, q);
	mem_free(q);
}
