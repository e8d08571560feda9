/*
 * Tests of the round-trip time bound of RFC 6298.
 */
#include "net/peer/round_trip.h"

#include "unit/unit.h"

static void test_round_trip__the_bound_is_initially_zero(void **state)
{
	struct round_trip t = { 0 };

	(void)state;
	assert_int_equal(round_trip_bound_ms(&t), 0);
	round_trip_add(&t, 0); /* a response in under a millisecond */
	assert_int_equal(round_trip_bound_ms(&t), 0);
}

static void test_round_trip__follows_rfc_6298(void **state)
{
	struct round_trip t = { 0 };

	(void)state;
	round_trip_add(&t, 200);
	assert_int_equal(round_trip_bound_ms(&t), 200 + 4 * 100);
	round_trip_add(&t, 280); /* RTTVAR = 3/4 * 100 + 1/4 * 80; SRTT = 7/8 * 200 + 1/8 * 280 */
	assert_int_equal(round_trip_bound_ms(&t), 210 + 4 * 95);
}

static void test_round_trip__the_variance_of_a_steady_link_approaches_zero(void **state)
{
	struct round_trip t = { 0 };

	(void)state;
	for (int i = 0; i < 100; i++)
		round_trip_add(&t, 80);
	assert_in_range(round_trip_bound_ms(&t), 80, 84);
}

static void test_round_trip__an_outlier_is_capped_and_decays_quickly(void **state)
{
	struct round_trip t = { 0 };

	(void)state;
	round_trip_add(&t, 1);
	round_trip_add(&t, 3600000);
	assert_in_range(round_trip_bound_ms(&t), 2000, 2300);
	for (int i = 0; i < 40; i++)
		round_trip_add(&t, 1);
	assert_in_range(round_trip_bound_ms(&t), 1, 20);
}
