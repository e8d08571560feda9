/*
 * Tests how long a monitor keeps its notes about forgotten senders if another monitor never
 * returns.
 */
#include "bin/hbmon/heartbeat/sender_sync.h"

#include <stdio.h>

#include "os/clock.h"
#include "unit/fake_clock.h"
#include "unit/unit.h"

static const uint64_t day_ms = 86400000;

struct fixture {
	struct loop *loop;
	struct shared_state *shared;
	struct event_queue *events;
	struct sender_sync *sync;
};

static void drop_message(void *arg, uint32_t link, struct span message)
{
	(void)arg;
	(void)link;
	(void)message;
}

static void stop_if_settled(void *arg)
{
	const struct fixture *f = arg;

	if (shared_state_view(f->shared).is_settled)
		loop_stop(f->loop);
}

static void set_up(struct fixture *f)
{
	struct shared_state_config config = { .name = "mon1", .observers = "mon2:7788" };

	fake_clock_start();
	fake_clock_set_step_us(1000);
	config.loop = f->loop = loop_new();
	assert_int_equal(shared_state_open(&f->shared, &config, NULL), 0);
	f->events = event_queue_new(f->loop);
	f->sync = sender_sync_new(&(struct sender_sync_config){
		.loop = f->loop, .shared = f->shared, .events = f->events });
	shared_state_subscribe(f->shared, SHARED_SENDER,
			       &(struct shared_subscriber){ .on_view = stop_if_settled, .arg = f });
	shared_state_connect(f->shared, drop_message, NULL);
}

static void tear_down(struct fixture *f)
{
	event_queue_free(f->events);
	sender_sync_free(f->sync);
	shared_state_free(f->shared);
	loop_free(f->loop);
}

static void forget(const struct fixture *f, const char *name)
{
	event_queue_post(f->events, &(struct event){ .name = name,
						     .kind = EVENT_STATE_CHANGE,
						     .type = SUBJECT_SENDER,
						     .state = PEER_UNKNOWN,
						     .previous = PEER_LEFT,
						     .address = "-",
						     .incarnation = 1 });
	event_queue_flush(f->events);
}

static struct shared_record note_of(const struct fixture *f, const char *name)
{
	const struct shared_item *item = shared_table_find(&shared_state_sync(f->shared)->table,
							   SHARED_SENDER, span_str(name));

	assert_non_null(item);
	return item->record;
}

/* Return for how many days the note about a sender is stored, rounded to the nearest day. */
static uint64_t days_left(const struct fixture *f, const char *name)
{
	return (note_of(f, name).keep_ms - clock_wall_ms() + day_ms / 2) / day_ms;
}

static void test_sender_sync__a_note_is_extended_only_once(void **state)
{
	struct fixture f;
	uint64_t stamp;

	(void)state;
	set_up(&f);
	forget(&f, "web1");
	assert_int_equal(days_left(&f, "web1"), 7); /* the other monitor may still answer */
	(void)loop_run(f.loop);
	assert_int_equal(days_left(&f, "web1"), 366);
	stamp = note_of(&f, "web1").stamp;
	shared_state_configure(f.shared, 0, 1); /* another quorum changes the view */
	(void)loop_run(f.loop);
	assert_int_equal(note_of(&f, "web1").stamp, stamp);
	tear_down(&f);
}

static void test_sender_sync__extended_notes_fill_only_half_of_the_topic(void **state)
{
	const struct shared_quota *topic;
	struct fixture f;
	char name[32];
	int count = 0;

	(void)state;
	set_up(&f);
	(void)loop_run(f.loop);
	fake_clock_set_step_us(0); /* so that the monitor does not seem to stall */
	topic = &shared_state_sync(f.shared)->table.topics[SHARED_SENDER];
	while (topic->bytes < topic->bytes_max / 2) {
		(void)snprintf(name, sizeof(name), "worker%d", count++);
		forget(&f, name);
		assert_int_equal(days_left(&f, name), 366);
	}
	assert_in_range(count, 8000, 10000); /* the manual says about 8000 */
	forget(&f, "web1");
	assert_int_equal(days_left(&f, "web1"), 7);
	tear_down(&f);
}
