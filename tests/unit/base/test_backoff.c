/*
 * Tests that the backoff delay doubles up to its limit and never overflows.
 */
#include "base/backoff.h"

#include "unit/unit.h"

static void test_backoff__doubles_up_to_the_limit(void **state)
{
	uint64_t expected = 20;

	(void)state;
	for (uint64_t retries = 0; retries < 200; retries++) {
		assert_int_equal(backoff_ms(20, 1000, retries), expected);
		expected = expected * 2 < 1000 ? expected * 2 : 1000;
	}
	assert_int_equal(backoff_ms(3, UINT64_MAX, 63), UINT64_MAX);
	assert_int_equal(backoff_ms(5000, 1000, 0), 1000);
}

static void test_backoff__jitter_covers_the_upper_half(void **state)
{
	(void)state;
	for (uint64_t bits = 0; bits < 200; bits++)
		assert_in_range(backoff_jitter_ms(100, bits), 50, 100);
	assert_int_equal(backoff_jitter_ms(100, 0), 100);
	assert_int_equal(backoff_jitter_ms(100, 50), 50);
	assert_int_equal(backoff_jitter_ms(1, UINT64_MAX), 1);
	assert_int_equal(backoff_jitter_ms(0, UINT64_MAX), 0);
}
