/*
 * Tests for the failure detectors, against a quality-of-service model with a closed-form solution.
 */
#include "core/detect/detector.h"

#include <math.h>

#include "core/detect/streak.h"
#include "unit/unit.h"

enum {
	SECOND = 1000000
};

/* A network with random loss and exponential delays, and its count of false suspicions. */
struct world {
	uint64_t random;
	double loss, delay_mean;
	uint64_t beats, mistakes;
};

static double uniform(uint64_t *random)
{
	return ((double)(unit_random(random) >> 11) + 0.5) / 9007199254740992.0;
}

static void run_world(struct world *w, uint64_t within_us)
{
	uint64_t now_us, at_us = 0, shift_us = 77 * (uint64_t)SECOND;
	struct detector d;

	detector_reset(&d);
	for (uint64_t i = 1; i <= w->beats; i++) {
		struct detector_beat beat = { .number = i,
					      .sent_us = i * SECOND,
					      .interval_us = SECOND };
		bool is_lost = uniform(&w->random) < w->loss;
		double delay = -w->delay_mean * log(uniform(&w->random));

		if (is_lost)
			continue;
		now_us = shift_us + i * SECOND + (uint64_t)(delay * SECOND);
		at_us = now_us > at_us ? now_us : at_us;
		if (detector_deadline(&d, within_us) < at_us)
			w->mistakes++;
		detector_beat(&d, &beat, at_us);
	}
}

/*
 * NFD-E with a mean delay of 20 ms, 1% loss and detection within 2.25 s. Only two consecutive
 * losses cause a false suspicion, which theorem 5 of the paper predicts once every 1.01e4 s.
 */
static void test_detector__the_false_suspicion_rate_matches_the_theory(void **state)
{
	struct world w = {
		.random = unit_seed(3), .loss = 0.01, .delay_mean = 0.02, .beats = 4000000
	};
	double expected = (double)w.beats / 1.01e4;

	(void)state;
	run_world(&w, 2230000);
	/* The count follows a Poisson distribution; allow four standard deviations. */
	assert_true(fabs((double)w.mistakes - expected) < 4 * sqrt(expected));
}

static void test_detector__a_late_beat_does_not_move_the_next_deadline(void **state)
{
	struct detector d;

	(void)state;
	detector_reset(&d);
	for (uint64_t i = 1; i <= 64; i++) {
		struct detector_beat beat = { .number = i,
					      .sent_us = i * SECOND,
					      .interval_us = SECOND };

		detector_beat(&d, &beat, i * SECOND + (i == 64 ? 800000 : 0));
	}
	assert_int_equal(detector_deadline(&d, 3 * SECOND), 67 * SECOND + 800000 / DETECTOR_WINDOW);
}

/* The monitor's clock stands still while its virtual machine is paused, unlike the sender's. */
static void test_detector__a_paused_monitor_detects_the_next_failure_in_time(void **state)
{
	struct detector d;

	(void)state;
	detector_reset(&d);
	for (uint64_t i = 1; i <= 64; i++) {
		uint64_t number = i < 64 ? i : i + 1200;
		struct detector_beat beat = { .number = number,
					      .sent_us = number * SECOND,
					      .interval_us = SECOND };

		detector_beat(&d, &beat, i * SECOND);
	}
	assert_int_equal(detector_deadline(&d, 3 * SECOND), 68 * SECOND);
}

/* A sender that always wakes up late is still on schedule after a million heartbeats. */
static void test_detector__beats_do_not_drift(void **state)
{
	uint64_t random = unit_seed(4), start = 12345, now = start, number = 0, next;

	(void)state;
	for (int i = 0; i < 1000000; i++) {
		next = detector_next_beat(start, 500, now);
		assert_int_equal(next, number + 1);
		number = next;
		now = start + number * 500 + unit_below(&random, 400);
	}
	assert_int_equal((now - start) / 500, 1000000);
	/* After a pause. */
	assert_int_equal(detector_next_beat(start, 500, now + 5000), number + 11);
}

static void test_detector__a_single_outlier_does_not_change_the_state(void **state)
{
	static const char results[] = "++-+---+-++??+??????++?-?-";
	static const char kinds[] = "+-?"; /* in the order of enum streak_result */
	char changes[sizeof(results)] = "";
	struct streak s = { .state = PEER_UNKNOWN };

	(void)state;
	for (size_t i = 0; results[i] != '\0'; i++) {
		enum streak_result result = (enum streak_result)(strchr(kinds, results[i]) - kinds);

		changes[i] = streak_add(&s, result, 2, 3) ? "?u-d"[s.state] : '.';
	}
	assert_string_equal(changes, ".u....d...u.....?..d.u..?d");
}
