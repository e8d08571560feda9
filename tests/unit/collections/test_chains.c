/*
 * Tests of the index that allows many elements with one key.
 */
#include "collections/chains.h"
#include "unit/unit.h"

static unsigned count_matches(struct chains *index, uint64_t hash)
{
	struct chains_cursor cursor = chains_find(index, hash);
	unsigned count = 0;

	while (chains_next(&cursor))
		count++;
	return count;
}

static void test_chains__find_the_newest_element_first_and_no_skipped_one(void **state)
{
	struct chains index = {};
	struct chains_cursor cursor;

	(void)state;
	assert_int_equal(count_matches(&index, 0), 0);
	for (uint32_t i = 0; i < 1000; i++)
		if (i == 993)
			chains_skip(&index);
		else
			chains_add(&index, i % 10);
	cursor = chains_find(&index, 3);
	for (uint32_t n = 0; n < 99; n++) {
		assert_true(chains_next(&cursor));
		assert_int_equal(cursor.place, 983 - 10 * n);
	}
	assert_false(chains_next(&cursor));
	chains_release(&index);
}

static void test_chains__a_dropped_element_stays_hidden_when_the_index_grows(void **state)
{
	struct chains index = {};

	(void)state;
	for (uint32_t i = 0; i < 10; i++)
		chains_add(&index, 7);
	for (struct chains_cursor cursor = chains_find(&index, 7); chains_next(&cursor);)
		if (cursor.place % 3 != 1)
			chains_drop(&cursor);
	assert_int_equal(count_matches(&index, 7), 3);
	for (uint32_t i = 0; i < 1000; i++)
		chains_add(&index, 100 + i);
	assert_int_equal(count_matches(&index, 7), 3);
	chains_release(&index);
}
