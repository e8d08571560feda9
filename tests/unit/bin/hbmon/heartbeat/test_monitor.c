/*
 * Tests of the monitor against hostile datagrams. Replayed, reflected and forged datagrams must not
 * change any sender's state.
 */
#include <poll.h>
#include <sys/socket.h>

#include "bin/hbmon/heartbeat/expiry.h"
#include "bin/hbmon/heartbeat/monitor.h"
#include "bin/hbmon/heartbeat/udp_listener.h"
#include "net/udp.h"
#include "os/clock.h"
#include "os/fd.h"
#include "unit/fake_clock.h"
#include "unit/unit.h"

enum {
	FRAMES_MAX = 16
};

struct frame {
	uint8_t bytes[HEARTBEAT_BYTES_MAX];
	size_t size;
};

/* A monitor and a sender whose frames are recorded for replay. */
struct world {
	struct loop *loop;
	struct hmac *master_key, *own; /* the monitor's key and the sender's key */
	struct keyring keys;
	struct event_queue *events;
	struct subject_table *subjects;
	struct monitor *monitor;
	int monitor_fd; /* the monitor replies from this socket */
	struct observers *observers; /* NULL: none */
	struct address here;
	int fd;
	struct frame kept[FRAMES_MAX];
	size_t count;
	unsigned changes;
	struct udp_batch batch; /* datagrams received by the sender */
};

static void count_change(void *arg, struct event *e)
{
	struct world *w = arg;

	assert_string_equal(e->name, "web1");
	w->changes++;
}

static unsigned change_count(struct world *w)
{
	event_queue_flush(w->events);
	return w->changes;
}

static void start_monitor(struct world *w)
{
	struct monitor_config config = { .loop = w->loop,
					 .detect_ms = 3000,
					 .name = "mon1",
					 .keys = &w->keys,
					 .subjects = w->subjects };

	w->monitor = monitor_new(&config);
}

static void start(struct world *w)
{
	uint8_t key[HMAC_BYTES];
	socklen_t size = sizeof(w->here.bytes);
	struct address any;

	fake_clock_start();
	fake_clock_set_step_us(1);
	*w = (struct world){ .loop = loop_new() };
	w->events = event_queue_new(w->loop);
	w->subjects = subject_table_new(
		&(struct subject_table_config){ .loop = w->loop, .events = w->events });
	event_queue_subscribe(w->events, count_change, w);
	w->master_key = hmac_new(SPAN_LITERAL("a key of sixteen"));
	keyring_init(&w->keys, hmac_new(SPAN_LITERAL("a key of sixteen")), NULL);
	heartbeat_key(w->master_key, SPAN_LITERAL("web1"), key);
	w->own = hmac_new(span_of(key, sizeof(key)));
	start_monitor(w);
	assert_true(address_parse(SPAN_LITERAL("127.0.0.1:0"), &any));
	w->monitor_fd = udp_listen(&any, 1 << 16);
	assert_true(w->monitor_fd >= 0);
	w->fd = udp_listen(&any, 1 << 16);
	assert_true(w->fd >= 0);
	assert_int_equal(getsockname(w->fd, (struct sockaddr *)(void *)w->here.bytes, &size), 0);
	w->here.size = (uint16_t)size;
}

static void stop(struct world *w)
{
	monitor_free(w->monitor);
	keyring_release(&w->keys);
	hmac_free(w->master_key);
	hmac_free(w->own);
	fd_release(w->fd);
	fd_release(w->monitor_fd);
	event_queue_free(w->events);
	subject_table_free(w->subjects);
	loop_free(w->loop);
}

static void give(struct world *w, const struct frame *f)
{
	udp_listener_dispatch(w->monitor, w->observers, w->monitor_fd, span_of(f->bytes, f->size),
			      &w->here, clock_now_us());
}

/* Sign a frame as the sender, record it, and deliver it to the monitor. */
static void say(struct world *w, enum heartbeat_type type, uint64_t incarnation, uint64_t number)
{
	struct heartbeat h = { .type = type,
			       .incarnation = incarnation,
			       .number = number,
			       .sent_us = number * 500000,
			       .interval_us = 500000,
			       .name = SPAN_LITERAL("web1") };
	struct frame *f = &w->kept[w->count++];

	assert_true(w->count <= FRAMES_MAX);
	f->size = heartbeat_sign(&h, w->own, f->bytes);
	give(w, f);
}

/* Receive and verify the monitor's ping. */
static struct heartbeat hear(struct world *w)
{
	struct pollfd ready = { .fd = w->fd, .events = POLLIN };
	struct heartbeat ping;

	assert_int_equal(poll(&ready, 1, 60000), 1);
	assert_int_equal(udp_receive(w->fd, &w->batch), 1);
	assert_int_equal(heartbeat_read(&ping, w->batch.datagrams[0]), 0);
	assert_int_equal(ping.type, HEARTBEAT_PING);
	assert_true(heartbeat_verify(w->own, w->batch.datagrams[0]));
	return ping;
}

static const struct peer *peer_of(const struct world *w)
{
	return &monitor_find(w->monitor, SPAN_LITERAL("web1"))->peer;
}

/* Send a heartbeat, answer the ping, and send two more heartbeats. All frames are recorded. */
static void live(struct world *w, uint64_t incarnation)
{
	say(w, HEARTBEAT_BEAT, incarnation, 1);
	say(w, HEARTBEAT_PONG, incarnation, hear(w).number);
	assert_int_equal(peer_of(w)->state, PEER_UP);
	say(w, HEARTBEAT_BEAT, incarnation, 2);
	say(w, HEARTBEAT_BEAT, incarnation, 3);
}

static void test_monitor__replayed_frames_change_nothing(void **state)
{
	struct world w;

	(void)state;
	start(&w);
	live(&w, 7);
	for (size_t i = 0; i < w.count; i++)
		give(&w, &w.kept[i]);
	assert_int_equal(change_count(&w), 1);
	say(&w, HEARTBEAT_LEAVE, 7, 4);
	assert_int_equal(peer_of(&w)->state, PEER_LEFT);
	live(&w, 8); /* the sender restarts */
	assert_int_equal(change_count(&w), 3);
	for (size_t i = 0; i < w.count; i++)
		give(&w, &w.kept[i]);
	assert_int_equal(change_count(&w), 3);
	assert_int_equal(peer_of(&w)->state, PEER_UP);

	monitor_free(w.monitor); /* the monitor restarts and loses its state */
	start_monitor(&w);
	for (size_t i = 0; i < w.count; i++)
		give(&w, &w.kept[i]);
	assert_int_equal(change_count(&w), 3);
	assert_int_equal(peer_of(&w)->state, PEER_UNKNOWN);
	stop(&w);
}

/* A sender that is up gets pings too, and its answers cause no change of state. */
static void test_monitor__a_replayed_pong_does_not_keep_a_dead_sender_up(void **state)
{
	struct sender *s;
	struct world w;

	(void)state;
	start(&w);
	live(&w, 7);
	say(&w, HEARTBEAT_BEAT, 7, 32);
	say(&w, HEARTBEAT_PONG, 7, hear(&w).number);
	s = monitor_find(w.monitor, SPAN_LITERAL("web1"));
	for (unsigned running_ms = 0; running_ms < 30000; running_ms += 10) {
		fake_clock_advance_ms(10);
		give(&w, &w.kept[w.count - 1]);
		if (deadline_at(&s->due) <= clock_now_ms())
			monitor_tick(s);
	}
	assert_int_equal(s->peer.state, PEER_DOWN);
	stop(&w);
}

static void replace_key(struct world *w, const char *master_key)
{
	keyring_release(&w->keys);
	keyring_init(&w->keys, hmac_new(span_str(master_key)), NULL);
	monitor_reload(w->monitor, 3000);
}

static void test_monitor__a_live_sender_is_rejected_while_its_key_is_removed(void **state)
{
	struct world w;

	(void)state;
	start(&w);
	live(&w, 7);
	replace_key(&w, "another long key");
	say(&w, HEARTBEAT_LEAVE, 7, 4);
	assert_int_equal(peer_of(&w)->state, PEER_UP);
	assert_int_equal(monitor_stats(w.monitor)->rejected[MONITOR_UNAUTHENTICATED], 1);
	replace_key(&w, "a key of sixteen");
	say(&w, HEARTBEAT_BEAT, 7, 5);
	say(&w, HEARTBEAT_PONG, 7, hear(&w).number);
	assert_int_equal(change_count(&w), 1);
	say(&w, HEARTBEAT_LEAVE, 7, 6);
	assert_int_equal(peer_of(&w)->state, PEER_LEFT);
	stop(&w);
}

static void test_monitor__a_reflected_ping_is_not_accepted_as_a_pong(void **state)
{
	struct world w;

	(void)state;
	start(&w);
	say(&w, HEARTBEAT_BEAT, 7, 1);
	(void)hear(&w);
	udp_listener_dispatch(w.monitor, w.observers, w.monitor_fd, w.batch.datagrams[0], &w.here,
			      clock_now_us());
	assert_int_equal(change_count(&w), 0);
	stop(&w);
}

static void test_monitor__a_sender_with_the_wrong_key_is_ignored(void **state)
{
	struct world w;

	(void)state;
	start(&w);
	hmac_set_key(w.own, SPAN_LITERAL("another key"));
	say(&w, HEARTBEAT_BEAT, 7, 1);
	assert_int_equal(monitor_count(w.monitor), 0);
	stop(&w);
}

static void test_monitor__no_flipped_bit_changes_a_state(void **state)
{
	struct world w;

	(void)state;
	start(&w);
	live(&w, 7);
	say(&w, HEARTBEAT_LEAVE, 7, 4);
	assert_int_equal(change_count(&w), 2);
	live(&w, 8);
	for (size_t i = 0; i < w.count; i++)
		for (size_t bit = 0; bit < 8 * w.kept[i].size; bit++) {
			w.kept[i].bytes[bit / 8] ^= (uint8_t)(1 << bit % 8);
			give(&w, &w.kept[i]);
			w.kept[i].bytes[bit / 8] ^= (uint8_t)(1 << bit % 8);
		}
	assert_int_equal(change_count(&w), 3);
	assert_int_equal(monitor_count(w.monitor), 1);
	stop(&w);
}

static void test_monitor__unauthenticated_frames_get_no_response(void **state)
{
	struct pollfd ready = { .events = POLLIN };
	struct world w;

	(void)state;
	start(&w);
	ready.fd = w.fd;
	hmac_set_key(w.own, SPAN_LITERAL("another key"));
	for (int type = HEARTBEAT_BEAT; type <= HEARTBEAT_RELAY; type++) {
		w.count = 0;
		say(&w, (enum heartbeat_type)type, 7, 1);
	}
	assert_int_equal(poll(&ready, 1, 0), 0);
	stop(&w);
}

/* To prevent amplification, the ping is no larger than the heartbeat that caused it. */
static void test_monitor__a_response_is_no_larger_than_its_request(void **state)
{
	struct world w;

	(void)state;
	start(&w);
	say(&w, HEARTBEAT_BEAT, 7, 1);
	(void)hear(&w);
	assert_true(w.batch.datagrams[0].len <= w.kept[0].size);
	stop(&w);
}

/* The sender uses the old key until it restarts. After that, only its new key is accepted. */
static void test_monitor__both_keys_are_accepted_during_key_rotation(void **state)
{
	uint8_t key[HMAC_BYTES];
	struct world w;

	(void)state;
	start(&w);
	w.keys.master_keys[1] = w.keys.master_keys[0];
	w.keys.master_keys[0] = hmac_new(SPAN_LITERAL("the next key of all"));
	live(&w, 7);
	heartbeat_key(w.keys.master_keys[0], SPAN_LITERAL("web1"), key);
	hmac_set_key(w.own, span_of(key, sizeof(key)));
	say(&w, HEARTBEAT_LEAVE, 7, 4); /* a running process never changes its key */
	assert_int_equal(peer_of(&w)->state, PEER_UP);
	live(&w, 8);
	assert_int_equal(change_count(&w), 2);
	for (size_t i = 0; i < w.count; i++)
		give(&w, &w.kept[i]);
	say(&w, HEARTBEAT_BEAT, 8, 4);
	assert_int_equal(change_count(&w), 2);
	stop(&w);
}

static void test_monitor__a_ping_notifies_the_sender_that_it_has_no_connection(void **state)
{
	struct world w;

	(void)state;
	start(&w);
	live(&w, 7);
	say(&w, HEARTBEAT_BEAT, 7, 32);
	assert_int_equal(hear(&w).flags, HEARTBEAT_NO_LINK);
	stop(&w);
}

static void test_monitor__an_expected_sender_that_never_appears_is_down(void **state)
{
	struct world w;

	(void)state;
	start(&w);
	monitor_mark_missing(w.monitor, SPAN_LITERAL("web1"));
	assert_int_equal(peer_of(&w)->state, PEER_DOWN);
	assert_int_equal(peer_of(&w)->cause, PEER_MISSED);
	live(&w, 7);
	monitor_mark_missing(w.monitor, SPAN_LITERAL("web1"));
	assert_int_equal(peer_of(&w)->state, PEER_UP);
	assert_int_equal(change_count(&w), 2);
	stop(&w);
}

/* --- Duplicate names. */

static struct subject *subject_of(const struct world *w)
{
	return subject_table_find(w->subjects, SPAN_LITERAL("web1"), SUBJECT_SENDER);
}

/* Send a frame at a given second of the process's own clock, and record it. */
static void say_at(struct world *w, struct heartbeat h, uint64_t second)
{
	struct frame *f = &w->kept[w->count++];

	h.sent_us = second * 1000000;
	h.interval_us = 500000;
	h.name = SPAN_LITERAL("web1");
	f->size = heartbeat_sign(&h, w->own, f->bytes);
	give(w, f);
}

/* Send a heartbeat as an untracked process, answer the ping, and return the ping's flags. */
static uint16_t answer_at(struct world *w, uint64_t incarnation, uint64_t second)
{
	struct heartbeat h = { .type = HEARTBEAT_BEAT, .incarnation = incarnation, .number = 1 };
	struct heartbeat ping;

	w->count = 0;
	say_at(w, h, second);
	ping = hear(w);
	h.type = HEARTBEAT_PONG;
	h.number = ping.number;
	say_at(w, h, second);
	return ping.flags;
}

static void test_monitor__a_handover_is_not_a_duplicate(void **state)
{
	struct world w;

	(void)state;
	start(&w);
	live(&w, 7);
	live(&w, 8);
	(void)answer_at(&w, 7, 100);
	assert_int_equal(answer_at(&w, 7, 114), 0);
	give(&w, &w.kept[1]);
	say_at(&w,
	       (struct heartbeat){
		       .type = HEARTBEAT_EXIT, .incarnation = 7, .number = 9, .status = 1 },
	       116);
	assert_int_equal(change_count(&w), 2);
	stop(&w);
}

static void test_monitor__the_failure_of_a_duplicate_is_announced_once(void **state)
{
	const struct heartbeat last_frame = {
		.type = HEARTBEAT_EXIT, .incarnation = 7, .number = 9, .status = 3
	};
	struct event e;
	struct world w;

	(void)state;
	start(&w);
	subject_table_set_half_life(w.subjects, SUPPRESSION_HALF_LIFE_MS);
	live(&w, 8);
	(void)answer_at(&w, 7, 100);
	(void)answer_at(&w, 7, 115);
	e = subject_last_event(subject_of(&w));
	assert_int_equal(e.cause.kind, CAUSE_DUPLICATE);
	assert_int_equal(e.condition, SUPPRESSION_CONDITION_DEGRADED);
	assert_true(e.is_announced);
	assert_int_equal(answer_at(&w, 7, 116), HEARTBEAT_DUPLICATE);
	say_at(&w, last_frame, 50); /* older than its last pong */
	assert_int_equal(change_count(&w), 2);
	say_at(&w, last_frame, 117);
	e = subject_last_event(subject_of(&w));
	assert_int_equal(e.state, PEER_DOWN);
	assert_int_equal(e.cause.status, 3);
	assert_int_equal(e.incarnation, 7);
	assert_true(e.is_announced);
	(void)answer_at(&w, 8, 118);
	say_at(&w, last_frame, 117);
	e = subject_last_event(subject_of(&w));
	assert_int_equal(e.state, PEER_UP);
	assert_int_equal(e.condition, SUPPRESSION_CONDITION_NONE);
	assert_int_equal(change_count(&w), 4);
	stop(&w);
}

/* --- Expiry. */

static void expire_after(struct world *w, uint64_t hours)
{
	expiry_run(&(struct expiry_pass){ .monitor = w->monitor,
					  .subjects = w->subjects,
					  .now_ms = clock_wall_ms() + hours * 3600000 });
}

static void test_monitor__a_sender_that_has_left_is_freed_after_a_day(void **state)
{
	struct world w;

	(void)state;
	start(&w);
	live(&w, 7);
	expire_after(&w, 25);
	say(&w, HEARTBEAT_LEAVE, 7, 4);
	expire_after(&w, 23);
	assert_int_equal(change_count(&w), 2);
	monitor_pin(monitor_find(w.monitor, SPAN_LITERAL("web1")));
	expire_after(&w, 24);
	assert_int_equal(change_count(&w), 3);
	assert_int_equal(monitor_count(w.monitor), 1);
	expire_after(&w, 24);
	assert_int_equal(monitor_count(w.monitor), 0);
	assert_null(subject_of(&w));
	for (size_t i = 0; i < w.count; i++) /* a replay does not bring it back */
		give(&w, &w.kept[i]);
	assert_int_equal(change_count(&w), 3);
	stop(&w);
}

static void test_monitor__a_sender_that_is_down_does_not_expire_by_default(void **state)
{
	struct world w;

	(void)state;
	start(&w);
	live(&w, 7);
	say(&w, HEARTBEAT_HUNG, 7, 4);
	expire_after(&w, 10000);
	assert_int_equal(subject_of(&w)->state, PEER_DOWN);
	assert_int_equal(monitor_count(w.monitor), 1);
	stop(&w);
}

static bool appears(struct world *w, unsigned number)
{
	uint8_t frame[HEARTBEAT_BYTES_MAX];
	char name[16];
	struct heartbeat h = { .type = HEARTBEAT_BEAT, .incarnation = 1 };

	h.name = span_of(name, (size_t)snprintf(name, sizeof(name), "s%u", number));
	return monitor_read(w->monitor, span_of(frame, heartbeat_sign(&h, NULL, frame)), &h) !=
	       NULL;
}

static void test_monitor__freed_senders_do_not_count_towards_the_limit(void **state)
{
	struct world w;

	(void)state;
	start(&w);
	keyring_release(&w.keys);
	keyring_init(&w.keys, NULL, NULL);
	for (unsigned i = 0; i < LIMIT_HEARTBEAT_SENDERS; i++)
		assert_true(appears(&w, i));
	assert_false(appears(&w, LIMIT_HEARTBEAT_SENDERS));
	monitor_pin(monitor_find(w.monitor, SPAN_LITERAL("s77")));
	expire_after(&w, 0);
	assert_true(appears(&w, LIMIT_HEARTBEAT_SENDERS));
	assert_true(appears(&w, 77));
	assert_int_equal(monitor_count(w.monitor), 2);
	stop(&w);
}

/* --- The monitor's own trouble. */

/* Run the monitor in steps of 10 ms, with drops and stalls. Return its time until the verdict. */
static uint64_t running_ms_until_down(uint64_t drop_every_ms, uint64_t stall_every_ms)
{
	uint64_t running_ms = 0;
	struct sender *s;
	struct world w;

	start(&w);
	live(&w, 7);
	s = monitor_find(w.monitor, SPAN_LITERAL("web1"));
	while (s->peer.state != PEER_DOWN && running_ms < 60000) {
		running_ms += 10;
		fake_clock_advance_ms(running_ms % stall_every_ms == 0 ? 5010 : 10);
		if (running_ms % drop_every_ms == 0)
			monitor_report_drops(w.monitor);
		if (deadline_at(&s->due) <= clock_now_ms())
			monitor_tick(s);
	}
	stop(&w);
	return running_ms;
}

static void test_monitor__recurring_trouble_delays_a_verdict_at_most_fourfold(void **state)
{
	static const uint64_t periods_ms[] = { 10, 100, 1000, 2500, UINT64_MAX };

	(void)state;
	for (size_t drops = 0; drops < ARRAY_COUNT(periods_ms); drops++)
		for (size_t stalls = 0; stalls < ARRAY_COUNT(periods_ms); stalls++)
			assert_in_range(
				running_ms_until_down(periods_ms[drops], periods_ms[stalls]), 1,
				4 * 3000 + 100);
	/* Drops still excuse a sender whose heartbeats they may have been. */
	assert_true(running_ms_until_down(100, UINT64_MAX) > 3 * 3000);
}

/* Otherwise, each start of a crash loop would bring a new allowance. */
static void test_monitor__drops_do_not_excuse_a_restored_sender(void **state)
{
	struct sender *s;
	struct world w;

	(void)state;
	start(&w);
	live(&w, 7);
	monitor_free(w.monitor);
	start_monitor(&w);
	monitor_restore(w.monitor);
	s = monitor_find(w.monitor, SPAN_LITERAL("web1"));
	for (unsigned running_ms = 0; running_ms <= 3100; running_ms += 10) {
		fake_clock_advance_ms(10);
		monitor_report_drops(w.monitor);
		if (deadline_at(&s->due) <= clock_now_ms())
			monitor_tick(s);
	}
	assert_int_equal(s->peer.state, PEER_DOWN);
	stop(&w);
}

static struct locate_verdict count_verdict(void *arg, struct sender *s, uint64_t now_us)
{
	(void)s;
	(void)now_us;
	++*(unsigned *)arg;
	return (struct locate_verdict){ .cause = PEER_SILENT };
}

static void ask_nobody(void *arg, struct sender *s)
{
	(void)arg;
	(void)s;
}

/* Just after a stall, the views of the other monitors are out of date. */
static void test_monitor__a_stall_postpones_the_next_verdict(void **state)
{
	unsigned verdicts = 0;
	struct sender *s;
	struct world w;

	(void)state;
	start(&w);
	monitor_set_diagnosis(w.monitor, &(struct monitor_diagnosis){ .investigate = ask_nobody,
								      .decide = count_verdict,
								      .arg = &verdicts });
	live(&w, 7);
	s = monitor_find(w.monitor, SPAN_LITERAL("web1"));
	while (verdicts < 20 || deadline_at(&s->due) * 1000 >= s->peer.wait_until_us) {
		fake_clock_advance_ms(10);
		if (deadline_at(&s->due) <= clock_now_ms())
			monitor_tick(s);
	}
	verdicts = 0;
	fake_clock_advance_ms(5000);
	monitor_tick(s);
	assert_int_equal(verdicts, 0);
	stop(&w);
}

/* --- Queries from another monitor. */

static void say_as_monitor(struct world *w, enum heartbeat_type type, const char *master_key,
			   uint64_t number)
{
	struct hmac *h = hmac_new(span_str(master_key));
	struct buf views = BUF_INIT(HEARTBEAT_VIEWS_BYTES);
	struct heartbeat_view v = { .incarnation = 7, .name = SPAN_LITERAL("web1") };
	struct heartbeat question = {
		.type = type, .incarnation = 5, .number = number, .name = SPAN_LITERAL("mon2")
	};
	struct frame *f = &w->kept[w->count++];
	uint8_t key[HMAC_BYTES];

	assert_true(heartbeat_view_add(&views, &v));
	question.views = buf_span(&views);
	heartbeat_observer_key(h, question.name, key);
	hmac_set_key(h, span_of(key, sizeof(key)));
	f->size = heartbeat_sign(&question, h, f->bytes);
	give(w, f);
	hmac_free(h);
	buf_release(&views);
}

static void start_with_observers(struct world *w)
{
	struct observers_config config = { .loop = NULL, .name = "mon1", .detect_us = 3000000 };

	start(w);
	config.loop = w->loop;
	config.monitor = w->monitor;
	config.keys = &w->keys;
	w->observers = observers_new(&config, "127.0.0.1:9");
}

static void test_monitor__a_query_from_another_monitor_gets_one_response(void **state)
{
	struct pollfd ready = { .events = POLLIN };
	struct heartbeat_view v;
	struct heartbeat views;
	struct span rest;
	struct world w;

	(void)state;
	start_with_observers(&w);
	live(&w, 7);
	ready.fd = w.fd;
	say_as_monitor(&w, HEARTBEAT_QUESTION, "a key of sixteen", 1);
	assert_int_equal(poll(&ready, 1, 60000), 1);
	assert_int_equal(udp_receive(w.fd, &w.batch), 1);
	assert_int_equal(w.batch.datagrams[0].len, w.kept[w.count - 1].size);
	assert_int_equal(heartbeat_read(&views, w.batch.datagrams[0]), 0);
	assert_int_equal(views.type, HEARTBEAT_VIEWS);
	rest = views.views;
	assert_true(heartbeat_view_next(&rest, &v));
	assert_span(v.name, "web1");
	assert_int_equal(v.view, LOCATE_SILENT); /* reported with the duration of the silence */
	assert_in_range(v.silent_ms, 0, 10000);
	give(&w, &w.kept[w.count - 1]);
	say_as_monitor(&w, HEARTBEAT_QUESTION, "some other key here", 2);
	say_as_monitor(&w, HEARTBEAT_VIEWS, "a key of sixteen", 1); /* unsolicited */
	assert_int_equal(poll(&ready, 1, 0), 0);
	observers_free(w.observers);
	stop(&w);
}

static void test_monitor__a_restored_sender_is_never_reported_as_heard(void **state)
{
	struct world w;

	(void)state;
	start_with_observers(&w);
	live(&w, 7);
	observers_free(w.observers);
	monitor_free(w.monitor);
	start_monitor(&w);
	monitor_restore(w.monitor);
	w.observers = observers_new(&(struct observers_config){ .loop = w.loop,
								.name = "mon1",
								.detect_us = 3000000,
								.monitor = w.monitor,
								.keys = &w.keys },
				    "127.0.0.1:9");
	for (uint64_t number = 1; number <= 4; number++) {
		struct pollfd ready = { .fd = w.fd, .events = POLLIN };
		struct heartbeat_view v;
		struct heartbeat views;

		say_as_monitor(&w, HEARTBEAT_QUESTION, "a key of sixteen", number);
		assert_int_equal(poll(&ready, 1, 60000), 1);
		assert_int_equal(udp_receive(w.fd, &w.batch), 1);
		assert_int_equal(heartbeat_read(&views, w.batch.datagrams[0]), 0);
		assert_true(heartbeat_view_next(&views.views, &v));
		assert_int_equal(v.view, number <= 2 ? LOCATE_NEVER_SEEN : LOCATE_SILENT);
		assert_int_equal(v.silent_ms, UINT32_MAX);
		fake_clock_advance_ms(1000);
	}
	observers_free(w.observers);
	stop(&w);
}

/*
 * Let one loop iteration take stall_ms, and fire a timer that is late by all of it. With many
 * senders, some timer is always due; here the only timer in the heap is moved instead.
 */
static void stall(struct world *w, uint64_t stall_ms)
{
	struct sender *s = monitor_find(w->monitor, SPAN_LITERAL("web1"));

	s->due.at = clock_now_ms();
	fake_clock_advance_ms(stall_ms);
	monitor_tick(s);
}

static void test_monitor__continuous_stalls_hide_no_silent_sender(void **state)
{
	struct world w;

	(void)state;
	start(&w);
	live(&w, 7);
	for (int i = 0; i < 15; i++) /* five detection times */
		stall(&w, 1000);
	assert_int_not_equal(peer_of(&w)->state, PEER_UP);
	stop(&w);
}

static void test_monitor__continuous_stalls_stay_excused_for_a_live_sender(void **state)
{
	struct world w;

	(void)state;
	start(&w);
	live(&w, 7);
	for (uint64_t number = 4; number < 12; number++) {
		say(&w, HEARTBEAT_BEAT, 7, number);
		stall(&w, 60000);
	}
	assert_int_equal(change_count(&w), 1);
	stop(&w);
}
