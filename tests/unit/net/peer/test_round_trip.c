/*
 * Tests of the round-trip time bound of RFC 6298.
 */
#include "net/peer/round_trip.h"

#include "unit/unit.h"

static void test_round_trip__nothing_is_known_at_first(void **state)
{
	struct round_trip t = { 0 };

	(void)state;
	assert_int_equal(round_trip_bound_ms(&t), 0);
	round_trip_add(&t, 0); /* a response in under a millisecond */
	assert_int_equal(round_trip_bound_ms(&t), 0);
}

static void test_round_trip__follows_the_standard(void **state)
{
	struct round_trip t = { 0 };

	(void)state;
	round_trip_add(&t, 200);
	assert_int_equal(round_trip_bound_ms(&t), 200 + 4 * 100);
	round_trip_add(&t, 280); /* RTTVAR = 3/4 * 100 + 1/4 * 80; SRTT = 7/8 * 200 + 1/8 * 280 */
	assert_int_equal(round_trip_bound_ms(&t), 210 + 4 * 95);
}

static void test_round_trip__a_steady_link_has_no_spread(void **state)
{
	struct round_trip t = { 0 };

	(void)state;
	for (int i = 0; i < 100; i++)
		round_trip_add(&t, 80);
	assert_in_range(round_trip_bound_ms(&t), 80, 84);
}

static void test_round_trip__one_who_stood_still_is_forgotten_soon(void **state)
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
