/*
 * Tests of how checks and votes determine the state of a probe. rise is 2, and fall is 3.
 */
#include "bin/hbmon/probe/probe_health.h"

#include <string.h>

#include "unit/unit.h"

/* Decide with the votes of the other monitors, and return the state. */
static enum peer_state decide(struct probe_health *h, struct probe_tally others)
{
	others.failing += probe_health_vote(h) == PROBE_VOTE_FAILING;
	others.unconfirmed += probe_health_vote(h) == PROBE_VOTE_UNCONFIRMED;
	(void)probe_health_decide(h, &others);
	return h->state;
}

static struct probe_tally of_three(uint32_t failing, uint32_t unconfirmed)
{
	return (struct probe_tally){ failing, unconfirmed, .quorum = 2, .is_settled = true };
}

/* Add results, each written as a letter in the order of enum probe_outcome. */
static void add(struct probe_health *h, const char *results)
{
	static const char letters[] = "+w-n?";

	for (; *results != '\0'; results++) {
		struct probe_result r = { .outcome = strchr(letters, *results) - letters };

		probe_health_add(h, &r, 2, 3);
	}
}

/* Check the state of a single monitor after each result. A degraded probe is written as "w". */
static void expect(const char *results, const char *states)
{
	struct probe_health h = { .state = PEER_UNKNOWN };
	char found[32] = "";

	for (size_t i = 0; results[i] != '\0'; i++) {
		add(&h, (const char[]){ results[i], '\0' });
		found[i] =
			"?usd"[decide(&h, (struct probe_tally){ .quorum = 1, .is_settled = true })];
		if (h.state == PEER_UP && probe_health_is_degraded(&h))
			found[i] = 'w';
	}
	assert_string_equal(found, states);
}

static void test_probe_health__changes_need_consecutive_results(void **state)
{
	(void)state;
	expect("+--+---+-++", "uuuuuuddddu");
	expect("---+", "ssdd");
	expect("-+", "su");
	expect("ww+www++", "uuuuuwwu");
	expect("www---ww", "uuwwwddw"); /* it is not briefly healthy after the failure */
	expect("www---++", "uuwwwddu");
	expect("ww---ww", "uuuuddu");
}

static void test_probe_health__an_unresolved_name_fails_after_twice_as_many(void **state)
{
	(void)state;
	expect("+nnnnnn", "uuusssd");
	expect("+nnn++", "uuussu");
}

static void test_probe_health__a_check_that_was_not_made_neither_fails_nor_recovers(void **state)
{
	(void)state;
	expect("+????????+", "uuussssssu");
	expect("---??????++", "ssdddsssssu");
}

static void test_probe_health__only_a_quorum_of_current_failures_starts_an_outage(void **state)
{
	struct probe_health h = { .state = PEER_UNKNOWN };

	(void)state;
	add(&h, "+");
	assert_int_equal(decide(&h, of_three(1, 1)), PEER_UP);
	assert_int_equal(decide(&h, of_three(2, 0)), PEER_DOWN);
	assert_int_equal(decide(&h, of_three(1, 0)), PEER_UP);
	add(&h, "---");
	assert_int_equal(decide(&h, of_three(0, 2)), PEER_SUSPECT);
	probe_health_expire(&h);
	assert_int_equal(decide(&h, of_three(1, 0)), PEER_SUSPECT);
	add(&h, "-");
	assert_int_equal(decide(&h, of_three(1, 0)), PEER_DOWN);
	assert_int_equal(decide(&h, of_three(0, 1)), PEER_DOWN);
	assert_int_equal(decide(&h, of_three(0, 0)), PEER_SUSPECT);
}

static void test_probe_health__a_restored_outage_lasts_until_there_is_evidence(void **state)
{
	struct probe_health h;

	(void)state;
	probe_health_restore(&h, PEER_DOWN, true, false);
	assert_int_equal(decide(&h, of_three(0, 0)), PEER_DOWN);
	add(&h, "+");
	assert_int_equal(decide(&h, of_three(0, 0)), PEER_DOWN);
	add(&h, "+");
	assert_int_equal(decide(&h, (struct probe_tally){ .quorum = 2 }), PEER_DOWN);
	assert_int_equal(decide(&h, of_three(0, 0)), PEER_UP);
}

/* Add the results `times` times, and return whether the probe is then degraded. */
static bool is_degraded_after(struct probe_health *h, const char *results, int times)
{
	for (int i = 0; i < times; i++)
		add(h, results);
	return probe_health_is_degraded(h);
}

static void test_probe_health__a_high_failure_rate_degrades_with_hysteresis(void **state)
{
	struct probe_health h = { .state = PEER_UNKNOWN };

	(void)state;
	assert_false(is_degraded_after(&h, "+++++++++-", 20));
	assert_true(is_degraded_after(&h, "+--", 6));
	assert_true(is_degraded_after(&h, "+++++++++-", 20));
	assert_false(is_degraded_after(&h, "+", 50));
	assert_false(is_degraded_after(&h, "-", 100));
	assert_false(is_degraded_after(&h, "+", 5)); /* an outage is not a failure rate */
}
