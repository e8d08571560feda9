/*
 * Tests of exit statuses. Both their values and their precedence are a public interface.
 */
#include "base/exit.h"

#include <errno.h>

#include "unit/unit.h"

static void test_exit__numbers_never_change(void **state)
{
	static const int numbers[] = { EXIT_YES,        EXIT_NO,       EXIT_USAGE,
				       EXIT_MALFORMED,  EXIT_NO_INPUT, EXIT_UNAVAILABLE,
				       EXIT_INTERNAL,   EXIT_IO,       EXIT_RETRY,
				       EXIT_DENIED,     EXIT_UNKNOWN,  EXIT_LOST,
				       EXIT_KEY_REUSED, EXIT_DEADLINE, EXIT_NOT_RUNNABLE,
				       EXIT_NOT_FOUND };
	static const int wanted[] = { 0,  1,  64,  65,  66,  69,  70,  74,
				      75, 77, 120, 121, 122, 124, 126, 127 };

	(void)state;
	assert_int_equal(sizeof(numbers), sizeof(wanted));
	for (size_t i = 0; i < ARRAY_COUNT(wanted); i++)
		assert_int_equal(numbers[i], wanted[i]);
}

static void test_exit__the_worse_status_wins_in_either_order(void **state)
{
	static const enum exit_code rising[] = { EXIT_YES,       EXIT_UNAVAILABLE, EXIT_NO,
						 EXIT_MALFORMED, EXIT_NO_INPUT,    EXIT_DENIED,
						 EXIT_IO,        EXIT_INTERNAL };
	enum {
		COUNT = ARRAY_COUNT(rising)
	};

	(void)state;
	for (size_t i = 0; i < COUNT; i++)
		for (size_t j = 0; j < COUNT; j++) {
			size_t worse = i > j ? i : j;

			assert_int_equal(exit_worse(rising[i], rising[j]), rising[worse]);
		}
}

static void test_exit__codes_outside_the_order_rank_below_an_internal_failure(void **state)
{
	(void)state;
	assert_int_equal(exit_worse(EXIT_UNKNOWN, EXIT_INTERNAL), EXIT_INTERNAL);
	assert_int_equal(exit_worse(EXIT_UNKNOWN, EXIT_IO), EXIT_UNKNOWN);
	assert_int_equal(exit_worse(EXIT_USAGE, EXIT_DEADLINE), EXIT_DEADLINE);
}

static void test_exit__errno_values_map_to_exit_statuses(void **state)
{
	(void)state;
	assert_int_equal(exit_from_errno(-ENOENT), EXIT_NO_INPUT);
	assert_int_equal(exit_from_errno(-ENOTDIR), EXIT_NO_INPUT);
	assert_int_equal(exit_from_errno(-EBADMSG), EXIT_MALFORMED);
	assert_int_equal(exit_from_errno(-EMSGSIZE), EXIT_MALFORMED);
	assert_int_equal(exit_from_errno(-EACCES), EXIT_DENIED);
	assert_int_equal(exit_from_errno(-EROFS), EXIT_DENIED);
	assert_int_equal(exit_from_errno(-ENOSPC), EXIT_IO);
	assert_int_equal(exit_not_written(-EPERM), EXIT_DENIED);
	assert_int_equal(exit_not_written(-ENOENT), EXIT_IO);
}
