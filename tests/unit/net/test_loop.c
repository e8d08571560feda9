/*
 * Tests of the event loop: which callbacks run in an iteration, and in what order.
 */
#include "net/loop.h"

#include <pthread.h>
#include <signal.h>
#include <sys/socket.h>

#include "os/clock.h"

#include "unit/unit.h"

enum {
	TIMERS = 200
};

/*
 * Shared test state. Each callback appends a letter to said, which records the order of the calls.
 */
struct story {
	struct loop *loop;
	struct loop_timer *timers[TIMERS];
	struct loop_poll *poll;
	char said[256];
	size_t size;
	uint64_t fired_ms;
	int pipe[2];
	pthread_t thread;
};

static void say(struct story *s, char letter)
{
	assert_true(s->size < sizeof(s->said) - 1);
	s->said[s->size++] = letter;
	s->said[s->size] = '\0';
}

static void stop(void *arg)
{
	struct story *s = arg;

	say(s, 's');
	loop_stop(s->loop);
}

static void say_a(void *arg)
{
	say(arg, 'a');
}

static void say_b(void *arg)
{
	say(arg, 'b');
}

static void test_loop__a_timer_fires_once_and_never_early(void **state)
{
	struct story s = { .loop = loop_new() };
	uint64_t at_ms = loop_now_ms(s.loop) + 20;

	(void)state;
	s.timers[0] = loop_timer_new(s.loop, say_a, &s);
	s.timers[1] = loop_timer_new(s.loop, stop, &s);
	loop_timer_set(s.timers[0], at_ms);
	loop_timer_set(s.timers[1], at_ms + 10);
	loop_run(s.loop);
	assert_string_equal(s.said, "as");
	assert_true(loop_now_ms(s.loop) >= at_ms + 10);
	loop_timer_free(s.timers[0]);
	loop_timer_free(s.timers[1]);
	loop_free(s.loop);
}

static void test_loop__a_timer_can_be_postponed_advanced_and_disabled(void **state)
{
	struct story s = { .loop = loop_new() };
	uint64_t now_ms = loop_now_ms(s.loop);

	(void)state;
	s.timers[0] = loop_timer_new(s.loop, say_a, &s);
	s.timers[1] = loop_timer_new(s.loop, stop, &s);
	s.timers[2] = loop_timer_new(s.loop, say_b, &s);
	loop_timer_set(s.timers[0], now_ms + 3600000);
	loop_timer_set(s.timers[1], now_ms);
	loop_timer_set(s.timers[2], now_ms);
	loop_timer_set(s.timers[0], now_ms + 1);
	loop_timer_set(s.timers[1], now_ms + 5);
	loop_timer_set(s.timers[2], UINT64_MAX);
	loop_run(s.loop);
	assert_string_equal(s.said, "as");
	for (int i = 0; i < 3; i++)
		loop_timer_free(s.timers[i]);
	loop_free(s.loop);
}

struct ordered {
	struct story *story;
	uint64_t at_ms;
};

static void expect_order(void *arg)
{
	struct ordered *o = arg;

	assert_true(o->at_ms >= o->story->fired_ms);
	o->story->fired_ms = o->at_ms;
	say(o->story, 't');
}

static void test_loop__timers_fire_in_deadline_order(void **state)
{
	struct story s = { .loop = loop_new() };
	struct ordered ordered[TIMERS];
	uint64_t random = unit_seed(1), now_ms = loop_now_ms(s.loop);
	struct loop_timer *last = loop_timer_new(s.loop, stop, &s);

	(void)state;
	for (size_t i = 0; i < TIMERS; i++) {
		ordered[i].story = &s;
		s.timers[i] = loop_timer_new(s.loop, expect_order, &ordered[i]);
		/* Each timer is set twice, so that heap entries move both up and down. */
		loop_timer_set(s.timers[i], now_ms + unit_below(&random, 50));
	}
	for (size_t i = 0; i < TIMERS; i++) {
		ordered[i].at_ms = now_ms - 100 + unit_below(&random, 120);
		loop_timer_set(s.timers[i], ordered[i].at_ms);
	}
	loop_timer_set(last, now_ms + 21);
	loop_run(s.loop);
	assert_int_equal(s.size, TIMERS + 1);
	for (size_t i = 0; i < TIMERS; i++)
		loop_timer_free(s.timers[i]);
	loop_timer_free(last);
	loop_free(s.loop);
}

static void free_both(void *arg)
{
	struct story *s = arg;

	say(s, 'f');
	loop_timer_free(s->timers[0]);
	loop_timer_free(s->timers[1]);
	loop_stop(s->loop);
}

static void test_loop__a_timer_may_free_itself_and_others_that_are_due(void **state)
{
	struct story s = { .loop = loop_new() };

	(void)state;
	s.timers[0] = loop_timer_new(s.loop, free_both, &s);
	s.timers[1] = loop_timer_new(s.loop, free_both, &s);
	loop_timer_set(s.timers[0], 0);
	loop_timer_set(s.timers[1], 0);
	loop_run(s.loop);
	assert_string_equal(s.said, "f");
	loop_free(s.loop);
}

static void set_to_past(void *arg)
{
	struct story *s = arg;

	say(s, 'p');
	if (s->size < 3)
		loop_timer_set(s->timers[0], 0);
	else
		loop_stop(s->loop);
}

static void test_loop__a_timer_rearmed_in_the_past_does_not_starve_the_loop(void **state)
{
	struct story s = { .loop = loop_new() };

	(void)state;
	loop_before_sleep(s.loop, say_a, &s);
	s.timers[0] = loop_timer_new(s.loop, set_to_past, &s);
	loop_timer_set(s.timers[0], 0);
	loop_run(s.loop);
	assert_string_equal(s.said, "apap");
	loop_timer_free(s.timers[0]);
	loop_free(s.loop);
}

static void test_loop__hooks_run_in_order_before_each_sleep(void **state)
{
	struct story s = { .loop = loop_new() };

	(void)state;
	loop_before_sleep(s.loop, say_a, &s);
	loop_before_sleep(s.loop, say_b, &s);
	s.timers[0] = loop_timer_new(s.loop, stop, &s);
	loop_timer_set(s.timers[0], 0);
	loop_run(s.loop);
	assert_string_equal(s.said, "abs");
	loop_timer_free(s.timers[0]);
	loop_free(s.loop);
}

static void say_event(void *arg, unsigned events)
{
	struct story *s = arg;
	char byte;

	if (events & LOOP_READABLE && read(s->pipe[0], &byte, 1) == 1) {
		say(s, byte);
		return;
	}
	say(s, events & LOOP_HANGUP ? 'h' : 'e');
	loop_poll_free(s->poll);
	loop_stop(s->loop);
}

static void test_loop__io_callbacks_run_before_due_timers(void **state)
{
	struct story s = { .loop = loop_new() };

	(void)state;
	assert_int_equal(pipe(s.pipe), 0);
	assert_int_equal(write(s.pipe[1], "x", 1), 1);
	s.poll = loop_poll_new(s.loop, s.pipe[0], say_event, &s);
	loop_poll_set(s.poll, LOOP_READABLE);
	s.timers[0] = loop_timer_new(s.loop, stop, &s);
	loop_timer_set(s.timers[0], 0);
	loop_run(s.loop);
	assert_string_equal(s.said, "xs");
	loop_poll_free(s.poll);
	loop_timer_free(s.timers[0]);
	loop_free(s.loop);
	close(s.pipe[0]);
	close(s.pipe[1]);
}

static void test_loop__a_hangup_is_reported_as_an_event(void **state)
{
	struct story s = { .loop = loop_new() };

	(void)state;
	assert_int_equal(pipe(s.pipe), 0);
	assert_int_equal(write(s.pipe[1], "xy", 2), 2);
	close(s.pipe[1]);
	s.poll = loop_poll_new(s.loop, s.pipe[0], say_event, &s);
	loop_poll_set(s.poll, LOOP_READABLE | LOOP_HANGUP);
	loop_run(s.loop);
	assert_int_equal(s.size, 3);
	assert_memory_equal(s.said, "xy", 2);
	loop_free(s.loop);
	close(s.pipe[0]);
}

static void test_loop__data_received_before_an_error_is_fully_read(void **state)
{
	struct story s = { .loop = loop_new() };

	(void)state;
	assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM, 0, s.pipe), 0);
	assert_int_equal(write(s.pipe[1], "xyz", 3), 3);
	assert_int_equal(write(s.pipe[0], "unread", 6), 6);
	close(s.pipe[1]); /* closing with unread data causes ECONNRESET */
	s.poll = loop_poll_new(s.loop, s.pipe[0], say_event, &s);
	loop_poll_set(s.poll, LOOP_READABLE);
	s.timers[0] = loop_timer_new(s.loop, stop, &s);
	loop_timer_set(s.timers[0], loop_now_ms(s.loop) + 60000);
	loop_run(s.loop);
	assert_string_equal(s.said, "xyzh");
	loop_timer_free(s.timers[0]);
	loop_free(s.loop);
	close(s.pipe[0]);
}

static void note_thread(void *arg)
{
	struct story *s = arg;

	s->thread = pthread_self();
}

static void test_loop__work_runs_on_a_thread_and_completes_on_the_loop(void **state)
{
	struct story s = { .loop = loop_new(), .thread = pthread_self() };

	(void)state;
	loop_work(s.loop, note_thread, stop, &s);
	loop_run(s.loop);
	assert_string_equal(s.said, "s");
	assert_false(pthread_equal(s.thread, pthread_self()));
	loop_free(s.loop);
}

static void do_nothing(void *arg)
{
	(void)arg;
}

static void test_loop__run_returns_when_all_work_is_done(void **state)
{
	struct story s = { .loop = loop_new() };

	(void)state;
	for (int i = 0; i < 20; i++)
		loop_work(s.loop, do_nothing, say_a, &s);
	loop_stop(s.loop);
	loop_run(s.loop);
	assert_string_equal(s.said, "aaaaaaaaaaaaaaaaaaaa");
	loop_free(s.loop);
}

static void read_byte(void *arg)
{
	struct story *s = arg;
	char byte;

	assert_int_equal(read(s->pipe[0], &byte, 1), 1);
}

static void test_loop__run_does_not_wait_for_background_work(void **state)
{
	struct story s = { .loop = loop_new() };

	(void)state;
	assert_int_equal(pipe(s.pipe), 0);
	loop_background(s.loop, read_byte, say_a, &s);
	loop_work(s.loop, do_nothing, say_b, &s);
	loop_stop(s.loop);
	loop_run(s.loop);
	assert_string_equal(s.said, "b");
	assert_true(loop_has_background(s.loop));
	assert_int_equal(write(s.pipe[1], "", 1), 1);
	loop_free(s.loop);
	assert_string_equal(s.said, "ba");
	close(s.pipe[0]);
	close(s.pipe[1]);
}

static void test_loop__signals_arrive_on_the_loop(void **state)
{
	struct story s = { .loop = loop_new() };

	(void)state;
	loop_signal(s.loop, SIGUSR1, say_a, &s);
	loop_signal(s.loop, SIGUSR2, stop, &s);
	assert_int_equal(raise(SIGUSR1), 0);
	assert_int_equal(raise(SIGUSR2), 0);
	loop_run(s.loop);
	assert_string_equal(s.said, "as");
	loop_free(s.loop);
}

static void test_loop__the_time_advances_while_the_loop_is_not_running(void **state)
{
	struct loop *loop = loop_new();
	uint64_t before_ms = loop_now_ms(loop);

	(void)state;
	clock_pause(5);
	assert_true(loop_now_ms(loop) >= before_ms + 4);
	loop_free(loop);
}
