/*
 * Tests which failure a mark applies to on a monitor that learns of it late.
 * The other monitor is played by messages that contain its marks.
 */
#include "bin/hbmon/cluster/failure_marks.h"

#include "os/clock.h"
#include "unit/fake_clock.h"
#include "unit/unit.h"

struct fixture {
	struct loop *loop;
	struct event_queue *events;
	struct subject_table *subjects;
	struct shared_state *shared;
	struct failure_marks *marks;
};

static uint64_t prepare(void *arg, struct subject *s, struct event *e, bool is_new)
{
	failure_marks_prepare(arg, s, e, is_new);
	return 0;
}

static void discard(void *arg, uint32_t link, struct span message)
{
	(void)arg;
	(void)link;
	(void)message;
}

static void set_up(struct fixture *f)
{
	struct shared_state_config config = { .name = "mon1",
					      .observers = "mon2:7788",
					      .detect_ms = 60000 };

	fake_clock_start();
	config.loop = f->loop = loop_new();
	f->events = event_queue_new(f->loop);
	f->subjects = subject_table_new(
		&(struct subject_table_config){ .loop = f->loop, .events = f->events });
	assert_int_equal(shared_state_open(&f->shared, &config, NULL), 0);
	shared_state_connect(f->shared, discard, NULL);
	f->marks = failure_marks_new(f->loop, f->shared, f->subjects);
	subject_table_set_prepare(f->subjects, prepare, f->marks);
}

static void tear_down(struct fixture *f)
{
	event_queue_free(f->events);
	failure_marks_free(f->marks);
	subject_table_free(f->subjects);
	shared_state_free(f->shared);
	loop_free(f->loop);
}

static struct event last_event(const struct fixture *f)
{
	return subject_last_event(
		subject_table_find(f->subjects, SPAN_LITERAL("web1"), SUBJECT_SENDER));
}

/* Change the state of web1, and return whether it is then acknowledged. */
static bool change(const struct fixture *f, enum peer_state state, uint64_t incarnation)
{
	subject_table_update(
		f->subjects,
		&(struct event){ .name = "web1", .state = state, .incarnation = incarnation });
	return last_event(f).is_acknowledged;
}

/* Receive a mark that mon2 has set on incarnation 1 of a subject. */
static void receive_old_mark(const struct fixture *f, enum failure_mark mark, const char *key,
			     uint64_t age_ms)
{
	uint8_t value[17], record[SHARED_BODY_BYTES], room[SHARED_MESSAGE_BYTES];
	struct wire_writer v = wire_writer(value, sizeof(value));
	struct wire_writer w = wire_writer(record, sizeof(record));
	struct shared_record r = { .topic = SHARED_OPERATOR,
				   .key = span_str(key),
				   .writer = SPAN_LITERAL("mon2"),
				   .value = span_of(value, sizeof(value)),
				   .expires_ms = UINT64_MAX,
				   .keep_ms = UINT64_MAX };
	struct shared_message m = { .type = SHARED_MESSAGE_RECORDS, .session = 1 };

	wire_put_u8(&v, (uint8_t)mark);
	wire_put_u64(&v, clock_wall_ms() - age_ms);
	wire_put_u64(&v, 1);
	shared_record_write(&r, &w);
	m.body = span_of(record, w.used);
	shared_state_receive(f->shared, r.writer, shared_message_write(&m, room));
}

static void receive_mark(const struct fixture *f, enum failure_mark mark)
{
	receive_old_mark(f, mark, "saweb1", 60000);
}

static void stop(void *arg)
{
	loop_stop(arg);
}

static void run_timers(const struct fixture *f)
{
	struct loop_timer *timer = loop_timer_new(f->loop, stop, f->loop);

	loop_timer_set(timer, loop_now_ms(f->loop) + 1);
	fake_clock_advance_ms(1);
	(void)loop_run(f->loop);
	loop_timer_free(timer);
}

static void test_failure_marks__a_failure_that_is_detected_late_is_acknowledged(void **state)
{
	struct fixture f;

	(void)state;
	set_up(&f);
	assert_false(change(&f, PEER_UP, 1));
	receive_mark(&f, FAILURE_MARK_ACKNOWLEDGED);
	assert_false(change(&f, PEER_SUSPECT, 1));
	assert_true(change(&f, PEER_DOWN, 1));
	assert_false(change(&f, PEER_UP, 1));
	assert_false(change(&f, PEER_DOWN, 1));
	tear_down(&f);
}

static void test_failure_marks__a_mark_from_before_a_recovery_is_ignored(void **state)
{
	struct fixture f;

	(void)state;
	set_up(&f);
	assert_false(change(&f, PEER_DOWN, 1));
	assert_false(change(&f, PEER_UP, 1));
	assert_false(change(&f, PEER_DOWN, 1));
	receive_mark(&f, FAILURE_MARK_ACKNOWLEDGED);
	assert_false(last_event(&f).is_acknowledged);
	tear_down(&f);
}

static void test_failure_marks__a_mark_does_not_cover_a_later_process(void **state)
{
	struct fixture f;

	(void)state;
	set_up(&f);
	assert_false(change(&f, PEER_UP, 2));
	receive_mark(&f, FAILURE_MARK_ACKNOWLEDGED);
	assert_false(change(&f, PEER_DOWN, 2));
	tear_down(&f);
}

static void test_failure_marks__a_sender_that_is_heard_again_ends_the_wait(void **state)
{
	struct fixture f;

	(void)state;
	set_up(&f);
	assert_false(change(&f, PEER_UP, 1));
	assert_false(change(&f, PEER_SUSPECT, 1));
	receive_mark(&f, FAILURE_MARK_ACKNOWLEDGED);
	assert_false(change(&f, PEER_UP, 1));
	assert_false(change(&f, PEER_DOWN, 1));
	tear_down(&f);
}

static void test_failure_marks__a_failure_that_is_detected_late_is_forgotten_once(void **state)
{
	struct fixture f;

	(void)state;
	set_up(&f);
	assert_false(change(&f, PEER_UP, 1));
	receive_mark(&f, FAILURE_MARK_FORGOTTEN);
	assert_false(change(&f, PEER_DOWN, 1));
	run_timers(&f);
	assert_int_equal(last_event(&f).state, PEER_UNKNOWN);
	assert_false(change(&f, PEER_DOWN, 1));
	failure_marks_free(f.marks); /* as in a restart */
	f.marks = failure_marks_new(f.loop, f.shared, f.subjects);
	assert_int_equal(last_event(&f).state, PEER_DOWN);
	tear_down(&f);
}

static void test_failure_marks__the_acknowledgement_of_a_job_lapses_after_a_day(void **state)
{
	const struct event failure = { .name = "web1", .type = SUBJECT_JOB, .state = PEER_DOWN };

	(void)state;
	for (uint64_t hours = 23; hours <= 25; hours += 2) {
		struct fixture f;
		struct subject *s;

		set_up(&f);
		subject_table_update(f.subjects, &failure);
		s = subject_table_find(f.subjects, SPAN_LITERAL("web1"), SUBJECT_JOB);
		assert_true(subject_acknowledge(s));
		receive_old_mark(&f, FAILURE_MARK_ACKNOWLEDGED, "sbweb1", hours * 3600000);
		subject_table_update(f.subjects, &failure);
		failure_marks_free(f.marks); /* a start reviews the marks */
		f.marks = failure_marks_new(f.loop, f.shared, f.subjects);
		assert_int_equal(subject_last_event(s).is_acknowledged, hours < 24);
		tear_down(&f);
	}
}
