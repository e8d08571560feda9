/*
 * What is announced of a sender, on a clock of its own.
 */
#include "core/detect/suppression.h"

#include "base/splitmix.h"
#include "unit/unit.h"

enum {
	SECOND = 1000,
	MINUTE = 60000,
	HOLD = 15 * SECOND
};

static struct overlay start(void)
{
	struct overlay o = { .half_life_ms = OVERLAY_HALF_LIFE_MS };

	assert_int_equal(overlay_change(&o, PEER_UP, PEER_HEARD, 1), OVERLAY_CHANGED);
	assert_int_equal(overlay_due_ms(&o), UINT64_MAX);
	return o;
}

static void test_suppression__maintenance_is_silent_and_leaves_the_state(void **state)
{
	struct overlay o = start();

	(void)state;
	overlay_maintain(&o, 10 * MINUTE);
	assert_string_equal(overlay_name(&o, MINUTE), "maintenance");
	assert_int_equal(overlay_change(&o, PEER_DOWN, PEER_SILENT, MINUTE), OVERLAY_QUIET);
	assert_int_equal(o.state, PEER_DOWN);
	assert_int_equal(overlay_change(&o, PEER_UP, PEER_HEARD, 2 * MINUTE), OVERLAY_QUIET);
	assert_int_equal(overlay_due_ms(&o), 10 * MINUTE);
	assert_int_equal(overlay_look(&o, 10 * MINUTE - 1), OVERLAY_QUIET);
	assert_int_equal(overlay_look(&o, 10 * MINUTE), OVERLAY_QUIET); /* up, as before */
	assert_int_equal(overlay_due_ms(&o), UINT64_MAX);
	assert_int_equal(overlay_change(&o, PEER_DOWN, PEER_SILENT, 11 * MINUTE), OVERLAY_CHANGED);
	assert_int_equal(overlay_change(&o, PEER_UP, PEER_HEARD, 11 * MINUTE), OVERLAY_CHANGED);
}

static void test_suppression__who_is_down_after_maintenance_is_announced_once(void **state)
{
	struct overlay a = start(), b = start(), c = start();

	(void)state;
	overlay_maintain(&a, 10 * MINUTE);
	assert_int_equal(overlay_change(&a, PEER_DOWN, PEER_SILENT, MINUTE), OVERLAY_QUIET);
	assert_int_equal(overlay_look(&a, 10 * MINUTE), OVERLAY_CHANGED);
	assert_int_equal(overlay_look(&a, 10 * MINUTE), OVERLAY_QUIET);

	overlay_maintain(&b, UINT64_MAX);
	assert_int_equal(overlay_change(&b, PEER_LEFT, PEER_LEAVE, MINUTE), OVERLAY_QUIET);
	overlay_maintain(&b, 0); /* by hand */
	assert_int_equal(overlay_due_ms(&b), 0);
	assert_int_equal(overlay_look(&b, 2 * MINUTE), OVERLAY_CHANGED);
	assert_int_equal(overlay_due_ms(&b), UINT64_MAX);

	assert_int_equal(overlay_change(&c, PEER_DOWN, PEER_GONE, MINUTE), OVERLAY_CHANGED);
	overlay_maintain(&c, 10 * MINUTE);
	assert_int_equal(overlay_look(&c, 10 * MINUTE), OVERLAY_QUIET); /* as was told before */
}

/* It was back when maintenance ended, but suspect, so that nothing could be said yet. */
static void test_suppression__a_suspicion_hides_no_change(void **state)
{
	struct overlay o = start();

	(void)state;
	assert_int_equal(overlay_change(&o, PEER_SUSPECT, PEER_SILENT, 2), OVERLAY_QUIET);
	assert_int_equal(overlay_change(&o, PEER_UP, PEER_HEARD, 3), OVERLAY_QUIET);
	assert_int_equal(overlay_change(&o, PEER_SUSPECT, PEER_SILENT, 4), OVERLAY_QUIET);
	assert_int_equal(overlay_change(&o, PEER_DOWN, PEER_SILENT, 5), OVERLAY_CHANGED);
	overlay_maintain(&o, 10 * MINUTE);
	assert_int_equal(overlay_change(&o, PEER_UP, PEER_HEARD, MINUTE), OVERLAY_QUIET);
	assert_int_equal(overlay_change(&o, PEER_SUSPECT, PEER_SILENT, 9 * MINUTE), OVERLAY_QUIET);
	assert_int_equal(overlay_look(&o, 10 * MINUTE), OVERLAY_CHANGED);
	assert_int_equal(o.state, PEER_UP);
}

static void test_suppression__brief_changes_are_suppressed(void **state)
{
	struct overlay o = start();
	uint64_t now_ms = MINUTE, last_ms;
	unsigned changed = 0, flapping = 0, quiet = 0;

	(void)state;
	for (int i = 0; i < 101; i++) {
		enum peer_state next = i % 2 == 0 ? PEER_DOWN : PEER_UP;
		enum overlay_news news = overlay_change(&o, next, PEER_SILENT, now_ms);

		changed += news == OVERLAY_CHANGED;
		flapping += news == OVERLAY_FLAPPING;
		quiet += news == OVERLAY_QUIET;
		assert_int_equal(overlay_look(&o, now_ms), OVERLAY_QUIET);
		now_ms += SECOND;
	}
	last_ms = now_ms - SECOND;
	assert_int_equal(changed, 2); /* a restart is no flapping */
	assert_int_equal(flapping, 1);
	assert_int_equal(quiet, 98);
	assert_string_equal(overlay_name(&o, now_ms), "flapping");
	assert_int_equal(overlay_due_ms(&o), last_ms + HOLD);
	assert_int_equal(overlay_look(&o, last_ms + HOLD), OVERLAY_CHANGED);
	now_ms = overlay_due_ms(&o);
	assert_in_range(now_ms - last_ms, 59 * MINUTE, 60 * MINUTE);
	assert_int_equal(overlay_look(&o, now_ms - 1), OVERLAY_QUIET);
	assert_int_equal(overlay_look(&o, now_ms), OVERLAY_STABLE);
	assert_int_equal(o.state, PEER_DOWN);
	assert_int_equal(overlay_due_ms(&o), UINT64_MAX);
}

static void test_suppression__rare_changes_are_all_announced(void **state)
{
	struct overlay o = start(), undamped = { .half_life_ms = 0 };

	(void)state;
	for (uint64_t i = 1; i <= 100; i++) {
		enum peer_state next = i % 2 == 1 ? PEER_DOWN : PEER_UP;

		assert_int_equal(overlay_change(&o, next, PEER_SILENT, i * 20 * MINUTE),
				 OVERLAY_CHANGED);
		assert_int_equal(overlay_change(&undamped, next, PEER_SILENT, i), OVERLAY_CHANGED);
	}
}

static void test_suppression__maintenance_does_not_count_as_flapping(void **state)
{
	struct overlay o = start();

	(void)state;
	overlay_maintain(&o, 10 * MINUTE);
	for (uint64_t i = 0; i < 10; i++)
		assert_int_equal(overlay_change(&o, i % 2 == 0 ? PEER_DOWN : PEER_UP, PEER_SILENT,
						i * 1000 + 1),
				 OVERLAY_QUIET);
	assert_int_equal(overlay_look(&o, 10 * MINUTE), OVERLAY_QUIET);
	assert_string_equal(overlay_name(&o, 10 * MINUTE), "-");
}

/* What began to flap before maintenance is stable after it, with one announcement. */
static void test_suppression__who_flaps_is_told_stable_after_maintenance(void **state)
{
	struct overlay o = start();

	(void)state;
	assert_int_equal(overlay_change(&o, PEER_DOWN, PEER_SILENT, 1), OVERLAY_CHANGED);
	assert_int_equal(overlay_change(&o, PEER_UP, PEER_HEARD, 1), OVERLAY_CHANGED);
	assert_int_equal(overlay_change(&o, PEER_DOWN, PEER_SILENT, 1), OVERLAY_FLAPPING);
	overlay_maintain(&o, 600 * MINUTE);
	assert_int_equal(overlay_look(&o, 599 * MINUTE), OVERLAY_QUIET);
	assert_int_equal(overlay_look(&o, 600 * MINUTE), OVERLAY_STABLE);
	assert_int_equal(overlay_look(&o, 601 * MINUTE), OVERLAY_QUIET);
}

static void test_suppression__degraded_is_announced_while_it_is_up(void **state)
{
	struct overlay o = start();

	(void)state;
	assert_int_equal(overlay_degrade(&o, true, 2), OVERLAY_CHANGED);
	assert_int_equal(overlay_degrade(&o, true, 3), OVERLAY_QUIET);
	assert_string_equal(overlay_name(&o, 3), "degraded");
	assert_int_equal(overlay_change(&o, PEER_DOWN, PEER_GONE, 30 * MINUTE), OVERLAY_CHANGED);
	assert_false(o.is_degraded);
	assert_int_equal(overlay_degrade(&o, true, 31 * MINUTE), OVERLAY_QUIET);
}

static void test_suppression__each_failure_of_a_job_is_announced(void **state)
{
	struct overlay o = start();

	(void)state;
	for (uint64_t i = 2; i < 20; i++)
		assert_int_equal(overlay_change(&o, PEER_DOWN, PEER_EXIT, i), OVERLAY_CHANGED);
	assert_int_equal(overlay_change(&o, PEER_UP, PEER_HEARD, 20), OVERLAY_CHANGED);
	assert_int_equal(overlay_change(&o, PEER_DOWN, PEER_EXIT, 21), OVERLAY_FLAPPING);
	/* Further failures do not restart the hold time. */
	assert_int_equal(overlay_change(&o, PEER_DOWN, PEER_EXIT, HOLD), OVERLAY_QUIET);
	assert_int_equal(overlay_change(&o, PEER_DOWN, PEER_EXIT, 21 + HOLD), OVERLAY_CHANGED);
}

static void test_suppression__orderly_restarts_are_not_flapping(void **state)
{
	struct overlay o = start();

	(void)state;
	for (uint64_t i = 2; i < 20; i++) {
		assert_int_equal(overlay_change(&o, PEER_LEFT, PEER_LEAVE, i), OVERLAY_CHANGED);
		assert_int_equal(overlay_change(&o, PEER_UP, PEER_HEARD, i), OVERLAY_CHANGED);
		assert_int_equal(overlay_change(&o, PEER_UP, PEER_RESTARTED, i), OVERLAY_CHANGED);
	}
	assert_int_equal(overlay_change(&o, PEER_DOWN, PEER_GONE, 20), OVERLAY_CHANGED);
}

static void test_suppression__restarts_after_crashes_are_flapping(void **state)
{
	struct overlay o = start();

	(void)state;
	for (uint64_t i = 2; i < 5; i++) {
		assert_int_equal(overlay_change(&o, PEER_SUSPECT, PEER_GONE, i), OVERLAY_QUIET);
		assert_int_equal(overlay_change(&o, PEER_UP, PEER_RESTARTED, i),
				 i < 4 ? OVERLAY_CHANGED : OVERLAY_FLAPPING);
	}
}

static void test_suppression__a_new_failure_in_maintenance_is_announced(void **state)
{
	struct overlay o = start();

	(void)state;
	assert_int_equal(overlay_change(&o, PEER_DOWN, PEER_GONE, 2), OVERLAY_CHANGED);
	overlay_maintain(&o, MINUTE);
	assert_int_equal(overlay_change(&o, PEER_UP, PEER_HEARD, 3), OVERLAY_QUIET);
	assert_int_equal(overlay_change(&o, PEER_DOWN, PEER_GONE, 4), OVERLAY_QUIET);
	assert_int_equal(overlay_look(&o, MINUTE), OVERLAY_CHANGED);
}

static void test_suppression__an_endless_crash_loop_is_announced_each_half_life(void **state)
{
	struct overlay o = start();
	unsigned count = 0;

	(void)state;
	for (uint64_t now_ms = SECOND; now_ms < 61 * MINUTE; now_ms += SECOND) {
		enum peer_state next = o.state == PEER_UP ? PEER_DOWN : PEER_UP;

		if (overlay_change(&o, next, PEER_GONE, now_ms) != OVERLAY_QUIET &&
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
	struct overlay o = start();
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
		is_told = overlay_change(&o, truth, PEER_GONE, now_ms) != OVERLAY_QUIET;
		for (uint64_t due_ms; (due_ms = overlay_due_ms(&o)) <= end_ms;) {
			bool is_news = overlay_look(&o, due_ms) != OVERLAY_QUIET;

			is_told = is_told || (is_news && due_ms <= now_ms + HOLD);
		}
		told = is_told ? truth : told;
		if (length_ms >= HOLD)
			assert_true(truth == PEER_DOWN ? is_told : told == truth);
		told = o.announced_state;
		now_ms = end_ms;
	}
}
