/*
 * Tests the verdicts of one monitor after its own network has failed, on a clock that the test
 * advances. Each sender is a host with its own loopback address.
 */
#include <poll.h>
#include <stdio.h>
#include <sys/socket.h>

#include "bin/hbmon/heartbeat/diagnosis.h"
#include "bin/hbmon/heartbeat/udp_listener.h"
#include "net/udp.h"
#include "os/clock.h"
#include "os/fd.h"
#include "unit/fake_clock.h"
#include "unit/unit.h"

enum {
	HOSTS = 8,
	DETECT_MS = 3000,
	START_MS = 10000 + 10 * DETECT_MS, /* for senders that start along with the monitor */
	INTERVAL_MS = 500,
	STEP_MS = 20,
	/* Sets of hosts. */
	ALL = (1 << HOSTS) - 1,
	DEAD = 1,
	SLOW = 2
};

struct host {
	char name[4];
	struct hmac *key;
	struct address address;
	int fd;
	uint64_t number;
};

struct world {
	struct loop *loop;
	struct keyring keys;
	struct event_queue *events;
	struct subject_table *subjects;
	struct probe_runner *runner;
	struct monitor *monitor;
	struct diagnosis *diagnosis;
	struct loop_timer *stop;
	int monitor_fd;
	struct host hosts[HOSTS];
	unsigned down; /* the hosts that have ever been down */
	struct udp_batch batch;
};

static void note_event(void *arg, struct event *e)
{
	if (e->state == PEER_DOWN)
		((struct world *)arg)->down |= 1U << (e->name[1] - '0');
}

static int open_socket(unsigned number, struct address *address)
{
	socklen_t size = sizeof(address->bytes);
	char text[32];
	int fd;

	(void)snprintf(text, sizeof(text), "127.0.0.%u:0", number);
	assert_true(address_parse(span_str(text), address));
	fd = udp_listen(address, 1 << 16);
	assert_true(fd >= 0);
	assert_int_equal(getsockname(fd, (struct sockaddr *)(void *)address->bytes, &size), 0);
	return fd;
}

static void start_monitor(struct world *w)
{
	const uint64_t first_due_us = (clock_now_ms() + START_MS) * 1000;

	w->monitor = monitor_new(&(struct monitor_config){ .loop = w->loop,
							   .detect_ms = DETECT_MS,
							   .name = "mon",
							   .keys = &w->keys,
							   .subjects = w->subjects });
	w->diagnosis = diagnosis_new(&(struct diagnosis_config){ .loop = w->loop,
								 .monitor = w->monitor,
								 .runner = w->runner,
								 .first_due_us = first_due_us,
								 .detect_us = DETECT_MS * 1000 });
	monitor_restore(w->monitor);
}

static void stop_monitor(struct world *w)
{
	diagnosis_free(w->diagnosis);
	monitor_free(w->monitor);
}

static void say(struct world *w, struct host *h, enum heartbeat_type type, uint64_t number)
{
	const struct heartbeat beat = { .type = type,
					.incarnation = 7,
					.number = number,
					.sent_us = clock_now_us(),
					.interval_us = INTERVAL_MS * 1000,
					.name = span_str(h->name) };
	uint8_t bytes[HEARTBEAT_BYTES_MAX];
	const size_t size = heartbeat_sign(&beat, h->key, bytes);

	udp_listener_dispatch(w->monitor, NULL, w->monitor_fd, span_of(bytes, size), &h->address,
			      clock_now_us());
}

/* Send a heartbeat if it is due, and answer the pings. An unreachable host loses both. */
static void run_host(struct world *w, struct host *h, bool is_reachable)
{
	struct heartbeat ping;

	if (clock_now_ms() % INTERVAL_MS == 0 && ++h->number > 0 && is_reachable)
		say(w, h, HEARTBEAT_BEAT, h->number);
	for (int64_t count; (count = udp_receive(h->fd, &w->batch)) > 0;)
		if (is_reachable && heartbeat_read(&ping, w->batch.datagrams[count - 1]) == 0)
			say(w, h, HEARTBEAT_PONG, ping.number);
}

static void stop_loop(void *loop)
{
	loop_stop(loop);
}

/* Let time pass, while the monitor hears only these hosts. */
static void run(struct world *w, uint64_t ms, unsigned reachable)
{
	for (uint64_t i = 0; i < ms / STEP_MS; i++) {
		fake_clock_advance_ms(STEP_MS);
		for (unsigned h = 0; h < HOSTS; h++)
			run_host(w, &w->hosts[h], reachable >> h & 1);
		loop_timer_set(w->stop, clock_now_ms());
		assert_int_equal(loop_run(w->loop), 0);
		event_queue_flush(w->events);
	}
}

static void start(struct world *w)
{
	struct hmac *master = hmac_new(SPAN_LITERAL("a key of sixteen"));
	struct address here;

	fake_clock_start();
	*w = (struct world){ .loop = loop_new(), .monitor_fd = open_socket(1, &here) };
	w->stop = loop_timer_new(w->loop, stop_loop, w->loop);
	w->runner = probe_runner_new(w->loop);
	w->events = event_queue_new(w->loop);
	w->subjects = subject_table_new(
		&(struct subject_table_config){ .loop = w->loop, .events = w->events });
	event_queue_subscribe(w->events, note_event, w);
	for (unsigned i = 0; i < HOSTS; i++) {
		struct host *h = &w->hosts[i];
		uint8_t key[HMAC_BYTES];

		(void)snprintf(h->name, sizeof(h->name), "h%u", i);
		heartbeat_key(master, span_str(h->name), key);
		h->key = hmac_new(span_of(key, sizeof(key)));
		h->fd = open_socket(2 + i, &h->address);
	}
	keyring_init(&w->keys, master, NULL);
	start_monitor(w);
	run(w, 2 * DETECT_MS, ALL);
	assert_int_equal(monitor_count(w->monitor), HOSTS);
}

static void stop(struct world *w)
{
	stop_monitor(w);
	for (unsigned i = 0; i < HOSTS; i++) {
		hmac_free(w->hosts[i].key);
		fd_release(w->hosts[i].fd);
	}
	fd_release(w->monitor_fd);
	keyring_release(&w->keys);
	probe_runner_free(w->runner);
	event_queue_free(w->events);
	subject_table_free(w->subjects);
	loop_timer_free(w->stop);
	loop_free(w->loop);
}

static void test_diagnosis__without_an_outage_a_dead_host_gets_no_further_time(void **state)
{
	struct world w;

	(void)state;
	start(&w);
	run(&w, DETECT_MS + STEP_MS, ALL - DEAD);
	assert_int_equal(w.down, DEAD);
	stop(&w);
}

static void test_diagnosis__after_an_outage_a_silent_host_gets_one_more_detection(void **state)
{
	struct world w;

	(void)state;
	start(&w);
	run(&w, 2 * DETECT_MS, 0);
	run(&w, DETECT_MS - INTERVAL_MS, ALL - DEAD - SLOW);
	assert_int_equal(w.down, 0);
	run(&w, DETECT_MS / 2, ALL - DEAD);
	assert_int_equal(w.down, DEAD);
	/* A host that has been heard gets that time again after the next outage, and only then. */
	run(&w, 2 * DETECT_MS, 0);
	run(&w, DETECT_MS - INTERVAL_MS, ALL - DEAD - SLOW);
	run(&w, DETECT_MS, ALL - DEAD);
	assert_int_equal(w.down, DEAD);
	run(&w, DETECT_MS + STEP_MS, ALL - DEAD - SLOW);
	assert_int_equal(w.down, DEAD + SLOW);
	stop(&w);
}

/* The network never works for as long as a detection time. */
static void test_diagnosis__a_flapping_network_does_not_renew_that_time(void **state)
{
	struct world w;

	(void)state;
	start(&w);
	for (unsigned flaps = 0; flaps < 2; flaps++) {
		run(&w, 3 * DETECT_MS / 2, 0);
		run(&w, 2 * DETECT_MS / 3, ALL - DEAD);
	}
	assert_int_equal(w.down, DEAD);
	stop(&w);
}

static void test_diagnosis__a_monitor_that_stays_isolated_waits_ten_detections(void **state)
{
	struct world w;

	(void)state;
	start(&w);
	run(&w, 10 * DETECT_MS - INTERVAL_MS, 0);
	assert_int_equal(w.down, 0);
	run(&w, DETECT_MS + INTERVAL_MS, 0);
	assert_int_equal(w.down, ALL);
	stop(&w);
}

static void test_diagnosis__a_restarted_monitor_notices_that_its_network_is_late(void **state)
{
	struct world w;

	(void)state;
	start(&w);
	stop_monitor(&w);
	start_monitor(&w);
	run(&w, 3 * DETECT_MS, 0);
	assert_int_equal(w.down, 0);
	run(&w, START_MS - DETECT_MS, ALL - DEAD);
	assert_int_equal(w.down, DEAD);
	stop(&w);
}

static void test_diagnosis__a_restored_sender_has_time_to_start(void **state)
{
	struct world w;

	(void)state;
	start(&w);
	stop_monitor(&w);
	start_monitor(&w);
	run(&w, START_MS - DETECT_MS, ALL - DEAD - SLOW);
	assert_int_equal(w.down, 0);
	run(&w, 2 * DETECT_MS, ALL - DEAD);
	assert_int_equal(w.down, DEAD);
	stop(&w);
}

static void test_diagnosis__that_time_ends_when_the_sender_is_heard(void **state)
{
	struct world w;

	(void)state;
	start(&w);
	stop_monitor(&w);
	start_monitor(&w);
	run(&w, 2 * DETECT_MS, ALL);
	run(&w, DETECT_MS + STEP_MS, ALL - DEAD);
	assert_int_equal(w.down, DEAD);
	stop(&w);
}

/* The outage is too short for a verdict, so only the canary has noticed it. */
static void test_diagnosis__a_short_outage_counts_too(void **state)
{
	struct world w;

	(void)state;
	start(&w);
	run(&w, 2 * DETECT_MS / 3, 0);
	((struct probe_canary *)(uintptr_t)probe_runner_canary(w.runner))->cut_off_us =
		clock_now_us();
	run(&w, 2 * DETECT_MS / 3, ALL - DEAD - SLOW);
	run(&w, DETECT_MS, ALL - DEAD);
	assert_int_equal(w.down, DEAD);
	stop(&w);
}

static void test_diagnosis__restarts_with_a_late_network_do_not_renew_the_wait(void **state)
{
	struct world w;

	(void)state;
	start(&w);
	for (unsigned starts = 0; starts < 2; starts++) {
		stop_monitor(&w);
		start_monitor(&w);
		run(&w, DETECT_MS + INTERVAL_MS, 0);
		run(&w, DETECT_MS - INTERVAL_MS, ALL - DEAD);
	}
	assert_int_equal(w.down, DEAD);
	stop(&w);
}
