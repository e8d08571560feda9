/*
 * Tests for a monitored sender's state machine (up, suspect, down), on a simulated clock.
 */
#include "core/detect/peer.h"

#include "unit/unit.h"

enum {
	MS = 1000,
	SECOND = 1000 * MS,
	HALF = SECOND / 2
};

static const struct peer_rules rules = { .detect_us = 3 * SECOND };

/* A sender with two heartbeats per second, and the transitions that its monitor observed. */
struct world {
	struct peer peer;
	uint64_t now_us, number;
	unsigned pings, downs, suspicions;
	uint64_t suspect_us, down_us; /* when each state was last entered */
};

static void see(struct world *w, enum peer_step step)
{
	w->pings += step == PEER_PING;
	if (step != PEER_CHANGED)
		return;
	if (w->peer.state == PEER_SUSPECT) {
		w->suspicions++;
		w->suspect_us = w->now_us;
	}
	if (w->peer.state == PEER_DOWN) {
		w->downs++;
		w->down_us = w->now_us;
	}
}

/* Advance the clock to until_us, running each tick when it is due. */
static void pass(struct world *w, uint64_t until_us)
{
	uint64_t due_us;

	while ((due_us = peer_due_us(&w->peer, &rules)) <= until_us) {
		w->now_us = due_us > w->now_us ? due_us : w->now_us;
		see(w, peer_tick(&w->peer, &rules, w->now_us));
	}
	w->now_us = until_us;
}

static enum peer_step beat(struct world *w)
{
	struct detector_beat b = { .number = ++w->number,
				   .sent_us = w->now_us + 99 * (uint64_t)SECOND,
				   .interval_us = HALF };
	enum peer_step step = peer_beat(&w->peer, &b, w->now_us);

	see(w, step);
	return step;
}

static struct world start(void)
{
	struct world w = { .now_us = 10 * SECOND };

	assert_int_equal(beat(&w), PEER_PING);
	assert_int_equal(w.peer.state, PEER_UNKNOWN);
	assert_int_equal(peer_start(&w.peer, HALF, w.now_us), PEER_CHANGED);
	assert_int_equal(w.peer.state, PEER_UP);
	for (int i = 0; i < 40; i++) {
		pass(&w, w.now_us + HALF);
		(void)beat(&w);
	}
	w.pings = 0;
	assert_int_equal(w.suspicions, 0);
	return w;
}

static void test_detect_peer__silence_is_suspect_after_1200_ms_and_down_after_3_s(void **state)
{
	struct world w = start();
	uint64_t last_us = w.now_us;

	(void)state;
	pass(&w, last_us + 60ULL * SECOND);
	assert_int_equal(w.suspect_us - last_us, 1200 * MS);
	assert_int_equal(w.down_us - last_us, 3000 * MS);
	assert_int_equal(w.peer.cause, PEER_SILENT);
	assert_int_equal(w.downs, 1);
	assert_in_range(w.pings, 10, 13);
	assert_int_equal(peer_due_us(&w.peer, &rules), UINT64_MAX);
}

static void test_detect_peer__a_ping_reply_clears_suspicion(void **state)
{
	struct world w = start();

	(void)state;
	pass(&w, w.now_us + 2900 * MS);
	assert_int_equal(w.peer.state, PEER_SUSPECT);
	assert_int_equal(peer_answer(&w.peer, w.now_us), PEER_CHANGED);
	assert_int_equal(w.peer.state, PEER_UP);
	pass(&w, w.now_us + 1100 * MS);
	assert_int_equal(w.peer.state, PEER_UP);
}

/* The sender's connection works, but a firewall drops its heartbeats. */
static void test_detect_peer__ping_replies_keep_a_sender_up_without_heartbeats(void **state)
{
	struct world w = start();
	uint64_t last_us;

	(void)state;
	pass(&w, w.now_us + 2 * SECOND);
	assert_int_equal(peer_answer(&w.peer, w.now_us), PEER_CHANGED);
	w.pings = w.suspicions = 0;
	for (int i = 0; i < 100; i++) {
		unsigned pings = w.pings;

		while (w.pings == pings)
			pass(&w, peer_due_us(&w.peer, &rules));
		assert_int_equal(peer_answer(&w.peer, w.now_us), PEER_QUIET);
	}
	assert_int_equal(w.suspicions, 0);
	last_us = w.now_us;
	pass(&w, last_us + 60ULL * SECOND);
	assert_int_equal(w.suspect_us - last_us, 1200 * MS);
	assert_int_equal(w.down_us - last_us, 3000 * MS);
}

static void test_detect_peer__a_disconnected_sender_is_down_after_a_missed_ping(void **state)
{
	struct world w = start();
	uint64_t end_us = w.now_us + 100 * MS;

	(void)state;
	pass(&w, end_us);
	see(&w, peer_link_end(&w.peer, w.now_us, 20 * MS));
	assert_int_equal(w.peer.state, PEER_SUSPECT);
	(void)beat(&w); /* this heartbeat was already in flight */
	assert_int_equal(w.peer.state, PEER_SUSPECT);
	pass(&w, end_us + SECOND);
	assert_int_equal(w.down_us - end_us, 20 * MS);
	assert_int_equal(w.peer.cause, PEER_GONE);
	assert_true(w.pings > 0);
}

static void test_detect_peer__a_closed_port_is_conclusive_only_after_a_disconnect(void **state)
{
	struct world a = start(), b = start();

	(void)state;
	see(&a, peer_link_end(&a.peer, a.now_us, 20 * MS));
	assert_int_equal(peer_refused(&a.peer), PEER_CHANGED);
	assert_int_equal(a.peer.state, PEER_DOWN);
	pass(&b, b.now_us + 2ULL * SECOND);
	assert_int_equal(b.peer.state, PEER_SUSPECT);
	assert_int_equal(peer_refused(&b.peer), PEER_QUIET); /* a firewall may have refused it */
}

static void test_detect_peer__observers_can_overrule_a_closed_connection(void **state)
{
	struct world w = start();

	(void)state;
	see(&w, peer_link_end(&w.peer, w.now_us, 20 * MS));
	pass(&w, w.now_us + 19 * MS);
	assert_true(peer_has_timed_out(&w.peer, &rules, w.now_us + MS));
	see(&w, peer_apply_verdict(&w.peer, PEER_GONE, w.now_us + SECOND));
	pass(&w, w.now_us + HALF);
	assert_int_equal(w.peer.state, PEER_SUSPECT);
	(void)beat(&w); /* too late to have been in flight when the connection was closed */
	assert_int_equal(w.peer.state, PEER_UP);
	assert_int_equal(w.downs, 0);
}

static void test_detect_peer__a_disconnect_alone_is_not_a_failure(void **state)
{
	struct world w = start();

	(void)state;
	see(&w, peer_link_end(&w.peer, w.now_us, 20 * MS));
	pass(&w, w.now_us + 5 * MS);
	see(&w, peer_answer(&w.peer, w.now_us));
	pass(&w, w.now_us + 400 * MS);
	assert_int_equal(w.peer.state, PEER_UP);
	assert_int_equal(w.downs, 0);
}

static void test_detect_peer__heartbeats_alone_do_not_revive_a_sender(void **state)
{
	struct world w = start();

	(void)state;
	pass(&w, w.now_us + 5ULL * SECOND);
	assert_int_equal(w.peer.state, PEER_DOWN);
	assert_int_equal(beat(&w), PEER_PING); /* the heartbeat may be a replay */
	assert_int_equal(w.peer.state, PEER_DOWN);
	assert_int_equal(peer_answer(&w.peer, w.now_us), PEER_CHANGED);
	assert_int_equal(w.peer.state, PEER_UP);
}

static void test_detect_peer__a_restart_without_a_gap_is_detected(void **state)
{
	struct world w = start();

	(void)state;
	assert_int_equal(peer_start(&w.peer, HALF, w.now_us), PEER_CHANGED);
	assert_int_equal(w.peer.state, PEER_UP);
	assert_int_equal(w.peer.cause, PEER_RESTARTED);
}

static void test_detect_peer__a_reported_exit_status_decides_the_state(void **state)
{
	struct world a = start(), b = start();

	(void)state;
	assert_int_equal(peer_end(&a.peer, PEER_EXIT, 0), PEER_CHANGED);
	assert_int_equal(a.peer.state, PEER_LEFT);
	assert_int_equal(beat(&a), PEER_QUIET);
	assert_int_equal(peer_link_end(&a.peer, a.now_us, 20 * MS), PEER_QUIET);
	assert_int_equal(peer_end(&b.peer, PEER_EXIT, 1), PEER_CHANGED);
	assert_int_equal(b.peer.state, PEER_DOWN);
}

static void test_detect_peer__a_monitor_stall_does_not_count_as_silence(void **state)
{
	struct world w = start();
	uint64_t due_us = peer_due_us(&w.peer, &rules);

	(void)state;
	w.now_us += 30ULL * SECOND;
	peer_discount_stall(&w.peer, w.now_us, w.now_us - due_us);
	see(&w, peer_tick(&w.peer, &rules, w.now_us));
	assert_int_equal(w.downs, 0);
	pass(&w, w.now_us + 1700 * MS);
	assert_int_equal(w.downs, 0);
	pass(&w, w.now_us + 3ULL * SECOND); /* a real failure is still detected */
	assert_int_equal(w.downs, 1);
}

/* The monitor may read a closed connection before it notices that it was stalled. */
static void test_detect_peer__a_stall_prolongs_only_a_wait_that_it_has_interrupted(void **state)
{
	struct world before = start(), after = start();

	(void)state;
	see(&before, peer_link_end(&before.peer, before.now_us, 20 * MS));
	before.now_us = after.now_us += 30ULL * SECOND;
	see(&after, peer_link_end(&after.peer, after.now_us, 20 * MS));
	for (size_t i = 0; i < 2; i++) {
		struct world *w = i == 0 ? &before : &after;
		uint64_t awake_us = w->now_us;

		peer_discount_stall(&w->peer, awake_us, 30ULL * SECOND);
		pass(w, awake_us + SECOND);
		assert_int_equal(w->downs, 1);
		assert_int_equal(w->down_us, awake_us + 20 * MS);
	}
}

static void test_detect_peer__the_time_after_a_closed_connection_is_discounted_once(void **state)
{
	struct world w = start();
	const uint64_t closed_us = w.now_us;

	(void)state;
	see(&w, peer_link_end(&w.peer, closed_us, 20 * MS));
	for (size_t i = 0; i < 100; i++)
		peer_discount_stall(&w.peer, closed_us + 10 * MS, SECOND);
	assert_false(peer_has_timed_out(&w.peer, &rules, closed_us + 29 * MS));
	assert_true(peer_has_timed_out(&w.peer, &rules, closed_us + 30 * MS));
}

static void test_detect_peer__a_verdict_decides_what_silence_means(void **state)
{
	struct world w = start();

	(void)state;
	pass(&w, w.now_us + 2900 * MS);
	assert_false(peer_has_timed_out(&w.peer, &rules, w.now_us));
	assert_true(peer_has_timed_out(&w.peer, &rules, w.now_us + 100 * MS));
	see(&w, peer_apply_verdict(&w.peer, PEER_UNREACHABLE, w.now_us + 5ULL * SECOND));
	assert_int_equal(w.peer.cause, PEER_UNREACHABLE);
	pass(&w, w.now_us + 4ULL * SECOND);
	assert_int_equal(w.peer.state, PEER_SUSPECT);
	see(&w, peer_apply_verdict(&w.peer, PEER_HUNG, 0));
	assert_int_equal(w.peer.state, PEER_DOWN);
	assert_int_equal(peer_apply_verdict(&w.peer, PEER_GONE, 0), PEER_QUIET);
}

/* Pings carry the questions to other observers, whose answers last half a detection time. */
static void test_detect_peer__a_lasting_suspicion_keeps_the_answers_fresh(void **state)
{
	struct world w = start();

	(void)state;
	pass(&w, w.now_us + 2900 * MS);
	see(&w, peer_apply_verdict(&w.peer, PEER_UNREACHABLE, UINT64_MAX - 1));
	pass(&w, w.now_us + 3600ULL * SECOND);
	for (int i = 0; i < 100; i++) {
		w.pings = 0;
		pass(&w, w.now_us + rules.detect_us / 2);
		assert_in_range(w.pings, 1, 2);
	}
}

static void test_detect_peer__a_long_interval_extends_the_detection_time(void **state)
{
	struct peer p = { .state = PEER_UNKNOWN };
	struct detector_beat b = { .number = 1, .sent_us = 1, .interval_us = 10 * SECOND };

	(void)state;
	(void)peer_beat(&p, &b, 1);
	assert_int_equal(peer_detect_us(&p, &rules), 30ULL * SECOND);
}

/* Simulate 50 senders for ten minutes, with 30% datagram loss in each direction. */
static void test_detect_peer__heavy_packet_loss_is_not_a_failure(void **state)
{
	uint64_t random = unit_seed(5);
	unsigned downs = 0;

	(void)state;
	for (int i = 0; i < 50; i++) {
		struct world w = start();

		for (int j = 0; j < 1200; j++) {
			uint64_t end_us = w.now_us + HALF, due_us;

			while ((due_us = peer_due_us(&w.peer, &rules)) <= end_us) {
				enum peer_step step;

				w.now_us = due_us > w.now_us ? due_us : w.now_us;
				step = peer_tick(&w.peer, &rules, w.now_us);
				see(&w, step);
				if (step != PEER_QUIET && w.peer.state == PEER_SUSPECT &&
				    unit_below(&random, 100) < 49)
					see(&w, peer_answer(&w.peer, w.now_us));
			}
			w.now_us = end_us;
			if (unit_below(&random, 100) < 70)
				(void)beat(&w);
			else
				w.number++;
		}
		downs += w.downs;
	}
	assert_int_equal(downs, 0);
}

static void test_detect_peer__a_restored_sender_gets_the_full_detection_time(void **state)
{
	static const enum peer_state alive[] = { PEER_UP, PEER_SUSPECT };

	(void)state;
	for (size_t i = 0; i < 2; i++) {
		struct world w = { .now_us = 60 * (uint64_t)SECOND };

		peer_restore(&w.peer, alive[i], HALF, w.now_us);
		assert_int_equal(peer_answer(&w.peer, w.now_us),
				 alive[i] == PEER_UP ? PEER_QUIET : PEER_CHANGED);
		assert_int_equal(w.peer.state, PEER_UP);
		w.peer = (struct peer){ .state = PEER_UNKNOWN };
		peer_restore(&w.peer, alive[i], HALF, w.now_us);
		pass(&w, 70 * (uint64_t)SECOND);
		assert_int_equal(w.downs, 1);
		assert_int_equal(w.down_us, 63 * (uint64_t)SECOND);
	}
}
