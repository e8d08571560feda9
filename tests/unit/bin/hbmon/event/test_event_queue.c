/*
 * Tests of the monitor's event queue.
 */
#include "bin/hbmon/event/event_queue.h"
#include "unit/unit.h"

struct reader {
	struct event *last;
	uint64_t count;
	bool is_in_order;
};

static void read_event(void *arg, struct event *e)
{
	struct reader *r = arg;

	r->is_in_order = r->is_in_order && e->number == ++r->count;
	if (r->last != NULL)
		event_release(r->last);
	r->last = event_retain(e);
}

static void test_event_queue__subscribers_get_all_events_in_order_and_may_keep_them(void **state)
{
	struct loop *loop = loop_new();
	struct event_queue *q = event_queue_new(loop);
	struct reader a = { .is_in_order = true }, b = { .is_in_order = true };
	char name[] = "web1", output[] = "a\0b";

	(void)state;
	event_queue_subscribe(q, read_event, &a);
	event_queue_subscribe(q, read_event, &b);
	for (uint64_t i = 1; i <= EVENT_QUEUE_CAPACITY + 1; i++)
		event_queue_post(q, &(struct event){ .name = name,
						     .state = PEER_DOWN,
						     .previous = PEER_UP,
						     .cause = { .kind = CAUSE_GONE },
						     .address = "-",
						     .number = i,
						     .output = span_of(output, 3) });
	assert_int_equal(a.count, EVENT_QUEUE_CAPACITY); /* the queue was full */
	name[0] = output[0] = 'x';
	event_queue_free(q);
	assert_int_equal(a.count, EVENT_QUEUE_CAPACITY + 1);
	assert_true(a.is_in_order);
	assert_true(b.is_in_order);
	assert_ptr_equal(a.last, b.last);
	assert_string_equal(a.last->name, "web1");
	assert_true(span_equal(a.last->output, span_of("a\0b", 3)));
	event_release(a.last);
	event_release(b.last);
	loop_free(loop);
}
