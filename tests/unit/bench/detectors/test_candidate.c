/*
 * Tests of each failure detector's deadline, in cases that can be calculated by hand.
 */
#include "bench/detectors/candidate.h"

#include <math.h>

#include "unit/unit.h"

enum {
	SECOND = 1000000
};

static struct candidate *candidate(const char *text)
{
	struct candidate_rule rule;

	assert_true(candidate_parse(span_str(text), &rule));
	return candidate_new(&rule);
}

/*
 * Feed the detector one heartbeat per second, with every other one delayed by late_us. Return the
 * seconds from the last arrival to the deadline.
 */
static double silence_after(const char *text, uint64_t beats, uint64_t late_us)
{
	struct candidate *c = candidate(text);
	uint64_t now_us = 0, deadline_us;

	assert_int_equal(candidate_deadline(c), UINT64_MAX);
	for (uint64_t i = 1; i <= beats; i++) {
		struct detector_beat beat = { .number = i,
					      .sent_us = (i + 7) * SECOND,
					      .interval_us = SECOND };

		now_us = i * SECOND + (i % 2 == 1 ? late_us : 0);
		candidate_beat(c, &beat, now_us);
	}
	deadline_us = candidate_deadline(c);
	candidate_free(c);
	return (double)(deadline_us - now_us) / SECOND;
}

#define assert_near(actual, expected) assert_true(fabs((actual) - (expected)) < 1e-4)

static void test_candidate__punctual_heartbeats_give_the_nominal_timeouts(void **state)
{
	(void)state;
	assert_near(silence_after("nfde:1500ms", 2000, 0), 1.5);
	assert_near(silence_after("fixed:1500ms", 2000, 0), 1.5);
	assert_near(silence_after("phi", 2000, 0), 1);
	assert_near(silence_after("akka", 2000, 0), 1 + 3 + 0.522599);
	assert_near(silence_after("cassandra", 2000, 0), 8 * log(10)); /* 18.4 intervals */
	assert_near(silence_after("cassandra", 1, 0), 2 * 8 * log(10));
	assert_near(silence_after("bertier", 2000, 0), 1);
}

/* The gaps alternate between 0.9 s and 1.1 s, so the standard deviation is 0.1 s. */
static void test_candidate__phi_has_the_exact_tail(void **state)
{
	(void)state;
	assert_near(silence_after("phi:8", 2000, SECOND / 10), 1 + 0.5612);
	assert_near(silence_after("phi:12", 2000, SECOND / 10), 1 + 0.70345);
}

/* Akka approximates the normal tail: its formula gives phi = 8 at 5.22599 standard deviations. */
static void test_candidate__akka_uses_its_approximation_of_the_tail(void **state)
{
	double y = 5.22599, e = exp(-y * (1.5976 + 0.070566 * y * y));

	(void)state;
	assert_near(-log10(e / (1 + e)), 8);
	assert_near(silence_after("akka:1s", 2000, SECOND / 5), 1 + 1 + 0.2 * y);
}

static void test_candidate__bertier_learns_from_an_error(void **state)
{
	struct candidate *c = candidate("bertier");
	struct detector_beat beat = { .number = 1, .sent_us = SECOND, .interval_us = SECOND };
	double mean = 0.05; /* mean of the delays 0 and 0.1 s */

	(void)state;
	candidate_beat(c, &beat, SECOND);
	beat.number = 2;
	beat.sent_us = 2 * SECOND;
	candidate_beat(c, &beat, 2 * SECOND + SECOND / 10);
	assert_near((double)candidate_deadline(c) / SECOND, 3 + mean + 0.01 + 4 * 0.01);
	candidate_free(c);
}

static void test_candidate__a_reordered_heartbeat_is_ignored(void **state)
{
	(void)state;
	for (int i = 0; i < CANDIDATE_KINDS; i++) {
		struct candidate *c = candidate(candidate_name((enum candidate_kind)i));
		struct detector_beat beat = { .number = 5, .sent_us = 5, .interval_us = SECOND };
		uint64_t deadline_us;

		candidate_beat(c, &beat, 5);
		deadline_us = candidate_deadline(c);
		beat.number = 4;
		candidate_beat(c, &beat, SECOND);
		assert_int_equal(candidate_deadline(c), deadline_us);
		candidate_reset(c);
		assert_int_equal(candidate_deadline(c), UINT64_MAX);
		candidate_free(c);
	}
}

static void test_candidate__an_invalid_detector_name_is_rejected(void **state)
{
	static const char *const wrong[] = { "",       "nfd",    "phi:",    "phi:0", "phi:3s",
					     "nfde:3", "fixed:", "phi:8:8", "Phi" };
	struct candidate_rule rule;

	(void)state;
	for (size_t i = 0; i < sizeof(wrong) / sizeof(wrong[0]); i++)
		assert_false(candidate_parse(span_str(wrong[i]), &rule));
}
