/*
 * Tests for availability statistics, with examples that are small enough to check by hand.
 */
#include "core/detect/availability.h"
#include "unit/unit.h"

static void test_availability__counts_each_outage_once_within_the_window(void **state)
{
	struct availability a = { .from_ms = 1000, .to_ms = 2000 };

	(void)state;
	availability_set(&a, AVAILABILITY_UP, 100);
	availability_set(&a, AVAILABILITY_DOWN, 900);
	availability_set(&a, AVAILABILITY_UP, 1100); /* the outage predates the window */
	availability_set(&a, AVAILABILITY_DOWN, 1500);
	availability_set(&a, AVAILABILITY_DOWN, 1600); /* still the same outage */
	availability_set(&a, AVAILABILITY_UP, 1800);
	availability_set(&a, AVAILABILITY_NONE, 1900); /* maintenance */
	availability_end(&a);
	assert_int_equal(a.up_ms, 500);
	assert_int_equal(a.down_ms, 400);
	assert_int_equal(a.failures, 1);
	assert_int_equal(a.longest_ms, 300);
	assert_true(availability_percent(&a) > 55.5 && availability_percent(&a) < 55.6);
}

static void test_availability__maintenance_does_not_end_an_outage(void **state)
{
	struct availability a = { .from_ms = 0, .to_ms = 2000 };

	(void)state;
	availability_set(&a, AVAILABILITY_UP, 0);
	availability_set(&a, AVAILABILITY_DOWN, 1000);
	availability_set(&a, AVAILABILITY_NONE, 1100);
	availability_set(&a, AVAILABILITY_DOWN, 1500);
	availability_set(&a, AVAILABILITY_UP, 1700);
	availability_set(&a, AVAILABILITY_DOWN, 1900);
	availability_end(&a);
	assert_int_equal(a.failures, 2);
	assert_int_equal(a.longest_ms, 300);
	assert_int_equal(a.down_ms, 400);
}

static void test_availability__a_backward_clock_step_adds_no_time(void **state)
{
	struct availability a = { .from_ms = 0, .to_ms = 2000 };

	(void)state;
	availability_set(&a, AVAILABILITY_UP, 1000);
	availability_set(&a, AVAILABILITY_DOWN, 500);
	availability_end(&a);
	assert_int_equal(a.up_ms, 0);
	assert_int_equal(a.down_ms, 1000);
	a = (struct availability){ .from_ms = 0, .to_ms = 10 };
	availability_end(&a);
	assert_true(availability_percent(&a) > 99.9);
	assert_int_equal(a.failures, 0);
}
