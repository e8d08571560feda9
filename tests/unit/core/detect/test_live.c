/*
 * Compares core/detect/live with a model that derives each decision from the complete history.
 */
#include "core/detect/live.h"

#include "unit/unit.h"

enum {
	CHECKS = 12,
	ROUNDS = 300
};

/* Return whether the last n of the first `count` checks, one per bit, all have this result. */
static bool ends_with(unsigned history, unsigned count, unsigned n, bool has_passed)
{
	unsigned mask = (1U << n) - 1;

	return count >= n && (history >> (count - n) & mask) == (has_passed ? mask : 0);
}

/* The most recent complete streak decides. */
static bool is_dropped(unsigned history, unsigned count, unsigned rise, unsigned fall,
		       bool at_first)
{
	for (; count > 0; count--) {
		if (ends_with(history, count, rise, true))
			return false;
		if (ends_with(history, count, fall, false))
			return true;
	}
	return at_first;
}

static void check_history(unsigned history, unsigned rise, unsigned fall, enum live_state first)
{
	struct live_health h = { .state = first };

	for (unsigned count = 1; count <= CHECKS; count++) {
		bool has_passed = ends_with(history, count, 1, true);
		bool expected = is_dropped(history, count, rise, fall, first == LIVE_DROPPED);
		bool has_verdict = live_health_add(&h, has_passed, rise, fall);

		assert_int_equal(has_verdict, has_passed || expected);
		if (has_verdict)
			assert_int_equal(h.state, expected ? LIVE_DROPPED : LIVE_LISTED);
	}
}

static void test_live__every_history_of_checks_matches_the_model(void **state)
{
	(void)state;
	for (unsigned history = 0; history < 1U << CHECKS; history++)
		for (unsigned rules = 0; rules < 16; rules++) {
			check_history(history, 1 + rules / 4, 1 + rules % 4, LIVE_NEW);
			check_history(history, 1 + rules / 4, 1 + rules % 4, LIVE_DROPPED);
		}
}

struct past_run {
	uint64_t round, ended_ms;
	bool was_for_change, has_failed;
};

/* Return the delay after the last run. The first run is always for a change. */
static uint64_t delay_ms(const struct past_run *last, uint64_t every_ms)
{
	uint64_t delay = last->has_failed ? 1000 : every_ms;

	for (; delay < every_ms && !last->was_for_change && last[-1].has_failed; last--)
		delay *= 2;
	return delay < every_ms ? delay : every_ms;
}

static void check_controller(struct live_schedule s, uint64_t *random)
{
	struct past_run runs[ROUNDS];
	uint64_t now_ms = 0;
	size_t count = 0;

	for (uint64_t round = 0; round < ROUNDS; round++) {
		bool has_changed = round == 0 || unit_random(random) % 40 == 0,
		     is_due = has_changed;
		bool has_failed = unit_random(random) % 4 != 0;
		size_t failures = 0;

		now_ms += unit_random(random) % 4 * 500;
		if (!has_changed && round - runs[count - 1].round >= s.rise)
			is_due = now_ms - runs[count - 1].ended_ms >=
				 delay_ms(&runs[count - 1], s.every_ms);
		assert_int_equal(live_schedule_add_round(&s, has_changed, now_ms), is_due);
		if (!is_due)
			continue;
		now_ms += unit_random(random) % 100000;
		runs[count++] = (struct past_run){ round, now_ms, has_changed, has_failed };
		while (failures < count && runs[count - 1 - failures].has_failed)
			failures++;
		assert_int_equal(live_schedule_add_run(&s, !has_failed, now_ms),
				 failures <= s.retries);
		if (failures > s.retries)
			return;
	}
}

static void test_live__random_controllers_match_the_model(void **state)
{
	uint64_t random = unit_seed(1);

	(void)state;
	for (uint64_t i = 0; i < 3000; i++)
		check_controller((struct live_schedule){ .every_ms = 500 + i % 41 * 500,
							 .retries = i % 2 == 0 ? UINT64_MAX : i % 7,
							 .rise = 1 + i % 3 },
				 &random);
}
