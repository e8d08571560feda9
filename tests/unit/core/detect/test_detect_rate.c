/*
 * Tests for adapting a sender's heartbeat interval as packet loss rises and falls.
 */
#include "core/detect/rate.h"

#include "core/detect/peer.h"
#include "unit/unit.h"

enum {
	SECOND = 1000000
};

struct world {
	struct rate rate;
	struct rate_goal goal;
	uint64_t random_state, now_us, number;
	uint32_t own_us, interval_us; /* the sender's configured and current intervals */
	size_t loss_percent;
	bool is_deaf;
	unsigned asked, ignored, impossible;
};

static void pass(struct world *w, unsigned beats)
{
	for (unsigned i = 0; i < beats; i++) {
		struct detector_beat beat = { .number = ++w->number,
					      .sent_us = w->now_us,
					      .interval_us = w->interval_us };
		enum rate_advice advice;

		w->now_us += w->interval_us;
		if (unit_below(&w->random_state, 100) < w->loss_percent)
			continue;
		advice = rate_beat(&w->rate, &w->goal, &beat,
				   w->now_us + unit_below(&w->random_state, 10000));
		w->asked += advice == RATE_REQUEST;
		w->ignored += advice == RATE_IGNORED;
		w->impossible += advice == RATE_IMPOSSIBLE;
		if (advice == RATE_REQUEST && !w->is_deaf)
			w->interval_us =
				w->rate.wanted_us < w->own_us ? w->rate.wanted_us : w->own_us;
	}
}

static struct world start(uint64_t detect_us)
{
	return (struct world){ .goal = { .detect_us = detect_us,
					 .mistake_every_us = 30ULL * 86400 * SECOND },
			       .random_state = unit_seed(31),
			       .now_us = SECOND,
			       .own_us = SECOND / 2,
			       .interval_us = SECOND / 2 };
}

static void test_detect_rate__a_good_network_keeps_the_configured_interval(void **state)
{
	struct world w = start(3 * SECOND);

	(void)state;
	pass(&w, 5000);
	assert_int_equal(w.interval_us, SECOND / 2);
	assert_true(w.rate.wanted_us > 900000);
	assert_true(w.rate.loss < 0.001);
}

static void test_detect_rate__the_interval_shrinks_while_loss_is_high(void **state)
{
	struct world w = start(3 * SECOND);

	(void)state;
	pass(&w, 1000);
	w.loss_percent = 20;
	pass(&w, 3000);
	assert_in_range(w.interval_us, 200000, 350000);
	w.loss_percent = 0;
	pass(&w, 8000);
	assert_int_equal(w.interval_us, SECOND / 2);
	assert_int_equal(w.ignored + w.impossible, 0);
}

static void test_detect_rate__the_first_heartbeat_can_trigger_a_rate_request(void **state)
{
	struct world w = start(SECOND);

	(void)state;
	pass(&w, 1);
	assert_int_equal(w.asked, 1);
	assert_in_range(w.interval_us, 200000, 340000);
}

static void test_detect_rate__a_change_of_interval_causes_no_suspicion(void **state)
{
	const struct peer_rules rules = { .detect_us = SECOND };
	struct world w = start(SECOND);
	struct peer peer = { 0 };

	(void)state;
	assert_int_equal(peer_start(&peer, w.interval_us, w.now_us), PEER_CHANGED);
	for (int i = 0; i < 200; i++) {
		struct detector_beat beat = { .number = w.number + 1,
					      .sent_us = w.now_us,
					      .interval_us = w.interval_us };

		assert_int_equal(peer_beat(&peer, &beat, w.now_us), PEER_QUIET);
		pass(&w, 1);
		assert_int_equal(peer_tick(&peer, &rules, w.now_us), PEER_QUIET);
	}
	assert_true(w.interval_us < w.own_us);
	assert_int_equal(w.ignored + w.impossible, 0);
}

static void test_detect_rate__an_unattainable_goal_is_reported_once(void **state)
{
	struct world deaf = start(SECOND), lossy = start(SECOND / 10);

	(void)state;
	deaf.is_deaf = true;
	pass(&deaf, 1000);
	assert_int_equal(deaf.ignored, 1);
	lossy.loss_percent = 60;
	pass(&lossy, 1000);
	assert_int_equal(lossy.impossible, 1);
}

/* The sender was suspended, so its sequence numbers skip the heartbeats that it did not send. */
static void test_detect_rate__a_sender_pause_does_not_count_as_loss(void **state)
{
	struct world w = start(3 * SECOND);

	(void)state;
	pass(&w, 1000);
	w.number += 100000;
	pass(&w, 49);
	assert_true(w.rate.loss < 0.02);
}

/* The monitor stalls for a minute, then receives all queued heartbeats together. */
static void test_detect_rate__a_monitor_stall_does_not_count_as_delay(void **state)
{
	struct world w = start(3 * SECOND);
	uint64_t end_us;

	(void)state;
	pass(&w, 100);
	for (int round = 0; round < 2; round++) {
		end_us = w.now_us + 60 * (uint64_t)SECOND;
		for (; w.now_us < end_us; w.now_us += w.interval_us) {
			struct detector_beat beat = { .number = ++w.number,
						      .sent_us = w.now_us,
						      .interval_us = w.interval_us };

			assert_int_equal(rate_beat(&w.rate, &w.goal, &beat, end_us), RATE_OK);
		}
		pass(&w, 1000);
	}
	assert_int_equal(w.interval_us, SECOND / 2);
	assert_int_equal(w.asked + w.impossible + w.ignored, 0);
}
