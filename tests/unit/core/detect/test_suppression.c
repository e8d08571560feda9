/*
 * Tests for which state changes are announced, given maintenance windows and flap damping.
 */
#include "core/detect/suppression.h"

#include "base/splitmix.h"
#include "unit/unit.h"

enum {
	SECOND = 1000,
	MINUTE = 60000,
	HOLD = 15 * SECOND
};

static struct suppression start(void)
{
	struct suppression o = { .half_life_ms = SUPPRESSION_HALF_LIFE_MS };

	assert_int_equal(suppression_change(&o, PEER_UP, PEER_HEARD, 1), SUPPRESSION_CHANGED);
	assert_int_equal(suppression_due_ms(&o), UINT64_MAX);
	return o;
}

static void test_suppression__maintenance_tracks_the_state_without_announcing(void **state)
{
	struct suppression o = start();

	(void)state;
	suppression_maintain(&o, 10 * MINUTE);
	assert_int_equal(suppression_condition(&o, MINUTE), SUPPRESSION_CONDITION_MAINTENANCE);
	assert_int_equal(suppression_change(&o, PEER_DOWN, PEER_SILENT, MINUTE), SUPPRESSION_QUIET);
	assert_int_equal(o.state, PEER_DOWN);
	assert_int_equal(suppression_change(&o, PEER_UP, PEER_HEARD, 2 * MINUTE),
			 SUPPRESSION_QUIET);
	assert_int_equal(suppression_due_ms(&o), 10 * MINUTE);
	assert_int_equal(suppression_tick(&o, 10 * MINUTE - 1), SUPPRESSION_QUIET);
	assert_int_equal(suppression_tick(&o, 10 * MINUTE), SUPPRESSION_QUIET); /* up, as before */
	assert_int_equal(suppression_due_ms(&o), UINT64_MAX);
	assert_int_equal(suppression_change(&o, PEER_DOWN, PEER_SILENT, 11 * MINUTE),
			 SUPPRESSION_CHANGED);
	assert_int_equal(suppression_change(&o, PEER_UP, PEER_HEARD, 11 * MINUTE),
			 SUPPRESSION_CHANGED);
}

static void test_suppression__disabling_the_half_life_ends_flapping(void **state)
{
	struct suppression o = start();

	(void)state;
	(void)suppression_change(&o, PEER_DOWN, PEER_GONE, 2);
	(void)suppression_change(&o, PEER_UP, PEER_HEARD, 3);
	assert_int_equal(suppression_change(&o, PEER_DOWN, PEER_GONE, 4), SUPPRESSION_FLAPPING);
	suppression_set_half_life(&o, 0);
	assert_int_equal(suppression_tick(&o, 5), SUPPRESSION_STABLE);
	assert_int_equal(suppression_change(&o, PEER_UP, PEER_HEARD, 6), SUPPRESSION_CHANGED);
	assert_int_equal(suppression_condition(&o, 6), SUPPRESSION_CONDITION_NONE);
}

static void test_suppression__a_failure_during_maintenance_is_announced_once_after(void **state)
{
	struct suppression a = start(), b = start(), c = start();

	(void)state;
	suppression_maintain(&a, 10 * MINUTE);
	assert_int_equal(suppression_change(&a, PEER_DOWN, PEER_SILENT, MINUTE), SUPPRESSION_QUIET);
	assert_int_equal(suppression_tick(&a, 10 * MINUTE), SUPPRESSION_CHANGED);
	assert_int_equal(suppression_tick(&a, 10 * MINUTE), SUPPRESSION_QUIET);

	suppression_maintain(&b, UINT64_MAX);
	assert_int_equal(suppression_change(&b, PEER_LEFT, PEER_LEAVE, MINUTE), SUPPRESSION_QUIET);
	suppression_maintain(&b, 0); /* ended manually */
	assert_int_equal(suppression_due_ms(&b), 0);
	assert_int_equal(suppression_tick(&b, 2 * MINUTE), SUPPRESSION_CHANGED);
	assert_int_equal(suppression_due_ms(&b), UINT64_MAX);

	assert_int_equal(suppression_change(&c, PEER_DOWN, PEER_GONE, MINUTE), SUPPRESSION_CHANGED);
	suppression_maintain(&c, 10 * MINUTE);
	assert_int_equal(suppression_tick(&c, 10 * MINUTE),
			 SUPPRESSION_QUIET); /* already announced */
}

/*
 * The sender recovered during maintenance but is suspect when it ends. The recovery is
 * announced once the sender is up again, because a hook gets the state at the time of the event.
 */
static void test_suppression__a_suspicion_hides_no_change(void **state)
{
	struct suppression o = start();

	(void)state;
	assert_int_equal(suppression_change(&o, PEER_SUSPECT, PEER_SILENT, 2), SUPPRESSION_QUIET);
	assert_int_equal(suppression_change(&o, PEER_UP, PEER_HEARD, 3), SUPPRESSION_QUIET);
	assert_int_equal(suppression_change(&o, PEER_SUSPECT, PEER_SILENT, 4), SUPPRESSION_QUIET);
	assert_int_equal(suppression_change(&o, PEER_DOWN, PEER_SILENT, 5), SUPPRESSION_CHANGED);
	suppression_maintain(&o, 10 * MINUTE);
	assert_int_equal(suppression_change(&o, PEER_UP, PEER_HEARD, MINUTE), SUPPRESSION_QUIET);
	assert_int_equal(suppression_change(&o, PEER_SUSPECT, PEER_SILENT, 9 * MINUTE),
			 SUPPRESSION_QUIET);
	assert_int_equal(suppression_tick(&o, 10 * MINUTE), SUPPRESSION_QUIET);
	assert_int_equal(suppression_due_ms(&o), UINT64_MAX);
	(void)suppression_change(&o, PEER_UP, PEER_HEARD, 11 * MINUTE);
	assert_int_equal(suppression_tick(&o, 11 * MINUTE), SUPPRESSION_CHANGED);
	assert_int_equal(o.announced_state, PEER_UP);
}

static void test_suppression__brief_changes_are_suppressed(void **state)
{
	struct suppression o = start();
	uint64_t now_ms = MINUTE, last_ms;
	unsigned changed = 0, flapping = 0, quiet = 0;

	(void)state;
	for (int i = 0; i < 101; i++) {
		enum peer_state next = i % 2 == 0 ? PEER_DOWN : PEER_UP;
		enum suppression_result news = suppression_change(&o, next, PEER_SILENT, now_ms);

		changed += news == SUPPRESSION_CHANGED;
		flapping += news == SUPPRESSION_FLAPPING;
		quiet += news == SUPPRESSION_QUIET;
		assert_int_equal(suppression_tick(&o, now_ms), SUPPRESSION_QUIET);
		now_ms += SECOND;
	}
	last_ms = now_ms - SECOND;
	assert_int_equal(changed, 2); /* one restart is not flapping */
	assert_int_equal(flapping, 1);
	assert_int_equal(quiet, 98);
	assert_int_equal(suppression_condition(&o, now_ms), SUPPRESSION_CONDITION_FLAPPING);
	assert_int_equal(suppression_due_ms(&o), last_ms + HOLD);
	assert_int_equal(suppression_tick(&o, last_ms + HOLD), SUPPRESSION_CHANGED);
	now_ms = suppression_due_ms(&o);
	assert_in_range(now_ms - last_ms, 59 * MINUTE, 60 * MINUTE);
	assert_int_equal(suppression_tick(&o, now_ms - 1), SUPPRESSION_QUIET);
	assert_int_equal(suppression_tick(&o, now_ms), SUPPRESSION_STABLE);
	assert_int_equal(o.state, PEER_DOWN);
	assert_int_equal(suppression_due_ms(&o), UINT64_MAX);
}

static void test_suppression__rare_changes_are_all_announced(void **state)
{
	struct suppression o = start(), undamped = { .half_life_ms = 0 };

	(void)state;
	for (uint64_t i = 1; i <= 100; i++) {
		enum peer_state next = i % 2 == 1 ? PEER_DOWN : PEER_UP;

		assert_int_equal(suppression_change(&o, next, PEER_SILENT, i * 20 * MINUTE),
				 SUPPRESSION_CHANGED);
		assert_int_equal(suppression_change(&undamped, next, PEER_SILENT, i),
				 SUPPRESSION_CHANGED);
	}
}

static void test_suppression__maintenance_does_not_count_as_flapping(void **state)
{
	struct suppression o = start();

	(void)state;
	suppression_maintain(&o, 10 * MINUTE);
	for (uint64_t i = 0; i < 10; i++)
		assert_int_equal(suppression_change(&o, i % 2 == 0 ? PEER_DOWN : PEER_UP,
						    PEER_SILENT, i * 1000 + 1),
				 SUPPRESSION_QUIET);
	assert_int_equal(suppression_tick(&o, 10 * MINUTE), SUPPRESSION_QUIET);
	assert_int_equal(suppression_condition(&o, 10 * MINUTE), SUPPRESSION_CONDITION_NONE);
}

/* A sender that was flapping before maintenance is announced as stable once, after it. */
static void test_suppression__a_flapping_sender_is_stable_after_maintenance(void **state)
{
	struct suppression o = start();

	(void)state;
	assert_int_equal(suppression_change(&o, PEER_DOWN, PEER_SILENT, 1), SUPPRESSION_CHANGED);
	assert_int_equal(suppression_change(&o, PEER_UP, PEER_HEARD, 1), SUPPRESSION_CHANGED);
	assert_int_equal(suppression_change(&o, PEER_DOWN, PEER_SILENT, 1), SUPPRESSION_FLAPPING);
	suppression_maintain(&o, 600 * MINUTE);
	assert_int_equal(suppression_tick(&o, 599 * MINUTE), SUPPRESSION_QUIET);
	assert_int_equal(suppression_tick(&o, 600 * MINUTE), SUPPRESSION_STABLE);
	assert_int_equal(suppression_tick(&o, 601 * MINUTE), SUPPRESSION_QUIET);
}

static void test_suppression__degraded_is_announced_while_it_is_up(void **state)
{
	struct suppression o = start();

	(void)state;
	assert_int_equal(suppression_degrade(&o, true, 2), SUPPRESSION_CHANGED);
	assert_int_equal(suppression_degrade(&o, true, 3), SUPPRESSION_QUIET);
	assert_int_equal(suppression_condition(&o, 3), SUPPRESSION_CONDITION_DEGRADED);
	assert_int_equal(suppression_change(&o, PEER_DOWN, PEER_GONE, 30 * MINUTE),
			 SUPPRESSION_CHANGED);
	assert_false(o.is_degraded);
	assert_int_equal(suppression_degrade(&o, true, 31 * MINUTE), SUPPRESSION_QUIET);
}

static void test_suppression__each_failure_of_a_job_is_announced(void **state)
{
	struct suppression o = start();

	(void)state;
	for (uint64_t i = 2; i < 20; i++)
		assert_int_equal(suppression_change(&o, PEER_DOWN, PEER_EXIT, i),
				 SUPPRESSION_CHANGED);
	assert_int_equal(suppression_change(&o, PEER_UP, PEER_HEARD, 20), SUPPRESSION_CHANGED);
	assert_int_equal(suppression_change(&o, PEER_DOWN, PEER_EXIT, 21), SUPPRESSION_FLAPPING);
	/* Further failures do not restart the hold time. */
	assert_int_equal(suppression_change(&o, PEER_DOWN, PEER_EXIT, HOLD), SUPPRESSION_QUIET);
	assert_int_equal(suppression_change(&o, PEER_DOWN, PEER_EXIT, 21 + HOLD),
			 SUPPRESSION_CHANGED);
}

static void test_suppression__orderly_restarts_are_not_flapping(void **state)
{
	struct suppression o = start();

	(void)state;
	for (uint64_t i = 2; i < 20; i++) {
		assert_int_equal(suppression_change(&o, PEER_LEFT, PEER_LEAVE, i),
				 SUPPRESSION_CHANGED);
		assert_int_equal(suppression_change(&o, PEER_UP, PEER_HEARD, i),
				 SUPPRESSION_CHANGED);
		assert_int_equal(suppression_change(&o, PEER_UP, PEER_RESTARTED, i),
				 SUPPRESSION_CHANGED);
	}
	assert_int_equal(suppression_change(&o, PEER_DOWN, PEER_GONE, 20), SUPPRESSION_CHANGED);
}

static void test_suppression__an_orderly_stop_does_not_revive_past_flapping(void **state)
{
	struct suppression o = start();

	(void)state;
	(void)suppression_change(&o, PEER_DOWN, PEER_GONE, 2);
	(void)suppression_change(&o, PEER_UP, PEER_HEARD, 3);
	assert_int_equal(suppression_change(&o, PEER_DOWN, PEER_GONE, 4), SUPPRESSION_FLAPPING);
	(void)suppression_change(&o, PEER_UP, PEER_HEARD, 5);
	assert_int_equal(suppression_tick(&o, 60 * MINUTE), SUPPRESSION_STABLE);
	assert_int_equal(suppression_change(&o, PEER_LEFT, PEER_LEAVE, 600 * MINUTE),
			 SUPPRESSION_CHANGED);
	assert_int_equal(suppression_due_ms(&o), UINT64_MAX);
}

static void test_suppression__restarts_after_crashes_are_flapping(void **state)
{
	struct suppression o = start();

	(void)state;
	for (uint64_t i = 2; i < 5; i++) {
		assert_int_equal(suppression_change(&o, PEER_SUSPECT, PEER_GONE, i),
				 SUPPRESSION_QUIET);
		assert_int_equal(suppression_change(&o, PEER_UP, PEER_RESTARTED, i),
				 i < 4 ? SUPPRESSION_CHANGED : SUPPRESSION_FLAPPING);
	}
}

static void test_suppression__a_new_failure_in_maintenance_is_announced(void **state)
{
	struct suppression o = start();

	(void)state;
	assert_int_equal(suppression_change(&o, PEER_DOWN, PEER_GONE, 2), SUPPRESSION_CHANGED);
	suppression_maintain(&o, MINUTE);
	assert_int_equal(suppression_change(&o, PEER_UP, PEER_HEARD, 3), SUPPRESSION_QUIET);
	assert_int_equal(suppression_change(&o, PEER_DOWN, PEER_GONE, 4), SUPPRESSION_QUIET);
	assert_int_equal(suppression_tick(&o, MINUTE), SUPPRESSION_CHANGED);
}

static void test_suppression__flapping_ends_only_after_a_suspicion(void **state)
{
	struct suppression o = start();

	(void)state;
	(void)suppression_change(&o, PEER_DOWN, PEER_GONE, 2);
	(void)suppression_change(&o, PEER_UP, PEER_HEARD, 3);
	assert_int_equal(suppression_change(&o, PEER_DOWN, PEER_GONE, 4), SUPPRESSION_FLAPPING);
	assert_int_equal(suppression_change(&o, PEER_UP, PEER_HEARD, 5), SUPPRESSION_QUIET);
	(void)suppression_change(&o, PEER_SUSPECT, PEER_SILENT, 6);
	assert_int_equal(suppression_tick(&o, 90 * MINUTE), SUPPRESSION_QUIET);
	(void)suppression_change(&o, PEER_UP, PEER_HEARD, 91 * MINUTE);
	assert_int_equal(suppression_tick(&o, 91 * MINUTE), SUPPRESSION_STABLE);
	assert_int_equal(o.announced_state, PEER_UP);
}

static void test_suppression__an_endless_crash_loop_is_announced_each_half_life(void **state)
{
	struct suppression o = start();
	unsigned count = 0;

	(void)state;
	for (uint64_t now_ms = SECOND; now_ms < 61 * MINUTE; now_ms += SECOND) {
		enum peer_state next = o.state == PEER_UP ? PEER_DOWN : PEER_UP;

		if (suppression_change(&o, next, PEER_GONE, now_ms) != SUPPRESSION_QUIET &&
		    now_ms > MINUTE) {
			assert_int_equal(next, PEER_DOWN);
			count++;
		}
	}
	assert_int_equal(count, 4);
}

/* In random histories, each failure that outlasts the hold time is announced, as is its end. */
static void test_suppression__every_lasting_change_is_announced(void **state)
{
	static const enum peer_state states[] = { PEER_UP, PEER_DOWN, PEER_LEFT };
	struct suppression o = start();
	enum peer_state truth = PEER_UP, told = PEER_UP;
	uint64_t now_ms = 1;

	(void)state;
	for (uint64_t i = 0; i < 100000; i++) {
		uint64_t random = splitmix_of(i), length_ms = (random >> 8) % (2 * HOLD);
		uint64_t end_ms = now_ms + length_ms + (i % 100 == 0 ? 90 * MINUTE : 0);
		bool is_told;

		if (states[random % 3] == truth)
			continue;
		truth = states[random % 3];
		is_told = suppression_change(&o, truth, PEER_GONE, now_ms) != SUPPRESSION_QUIET;
		for (uint64_t due_ms; (due_ms = suppression_due_ms(&o)) <= end_ms;) {
			bool is_news = suppression_tick(&o, due_ms) != SUPPRESSION_QUIET;

			is_told = is_told || (is_news && due_ms <= now_ms + HOLD);
		}
		told = is_told ? truth : told;
		if (length_ms >= HOLD)
			assert_true(truth == PEER_DOWN ? is_told : told == truth);
		told = o.announced_state;
		now_ms = end_ms;
	}
}
