/*
 * Tests of the timer heap under random updates, compared with a linear search.
 */
#include "collections/timer_heap.h"

#include "unit/unit.h"

enum {
	DEADLINES = 50,
	STEPS = 20000
};

static uint64_t earliest(const struct deadline *all)
{
	uint64_t first = UINT64_MAX;

	for (int i = 0; i < DEADLINES; i++)
		first = deadline_at(&all[i]) < first ? deadline_at(&all[i]) : first;
	return first;
}

static void test_timer_heap__the_top_is_always_the_earliest_deadline(void **state)
{
	struct deadline all[DEADLINES] = { { .at = 0 } };
	struct timer_heap d = { .count = 0 };
	uint64_t random = unit_seed(17);

	(void)state;
	assert_int_equal(timer_heap_first_at(&d), UINT64_MAX);
	for (int i = 0; i < STEPS; i++) {
		struct deadline *one = &all[unit_below(&random, DEADLINES)];

		timer_heap_set(&d, one,
			       unit_below(&random, 3) == 0 ? UINT64_MAX
							   : unit_below(&random, 1000));
		assert_int_equal(timer_heap_first_at(&d), earliest(all));
	}
	for (int i = 0; i < DEADLINES; i++)
		timer_heap_set(&d, &all[i], UINT64_MAX);
	assert_int_equal(timer_heap_first_at(&d), UINT64_MAX);
	timer_heap_release(&d);
}
