/*
 * Tests of the interval tree, by comparison with a linear search.
 */
#include "collections/interval_tree.h"

#include "unit/unit.h"

enum {
	INTERVALS = 100,
	OPERATIONS = 50000,
	SORTED_COUNT = 4096
};

static bool contains(const struct interval *interval, struct span key)
{
	return span_compare(interval->first, key) <= 0 &&
	       (interval->end.len == 0 || span_compare(key, interval->end) < 0);
}

static void test_interval_tree__finds_an_interval_whenever_a_linear_search_does(void **state)
{
	uint64_t random = unit_seed(1);
	struct interval_tree t = { .seed = random };
	struct interval all[INTERVALS];
	bool is_added[INTERVALS] = { false };
	uint8_t keys[256];

	(void)state;
	for (size_t i = 0; i < sizeof(keys); i++)
		keys[i] = (uint8_t)i;
	for (int step = 0; step < OPERATIONS; step++) {
		size_t at = unit_below(&random, INTERVALS), first = unit_below(&random, 245);
		struct span key = span_of(&keys[unit_below(&random, 256)], 1);
		const struct interval *found;
		bool is_covered = false;

		if (is_added[at]) {
			interval_tree_remove(&t, &all[at]);
		} else {
			all[at].first = span_of(&keys[first], 1);
			all[at].end = span_of(&keys[first + 1 + unit_below(&random, 10)],
					      unit_below(&random, 100) == 0 ? 0 : 1);
			interval_tree_add(&t, &all[at]);
		}
		is_added[at] = !is_added[at];
		for (size_t i = 0; i < INTERVALS; i++)
			is_covered |= is_added[i] && contains(&all[i], key);
		found = interval_tree_find(&t, key);
		assert_int_equal(found != NULL, is_covered);
		assert_true(found == NULL || (is_added[found - all] && contains(found, key)));
	}
}

static void test_interval_tree__equal_intervals_do_not_make_it_deep(void **state)
{
	struct interval_tree t = { .seed = 1 };
	struct interval *all = calloc(SORTED_COUNT, sizeof(*all));

	(void)state;
	for (size_t i = 0; i < SORTED_COUNT; i++) {
		all[i].first = SPAN_LITERAL("a");
		interval_tree_add(&t, &all[i]);
	}
	for (size_t i = 0; i < SORTED_COUNT; i++) {
		int depth = 0;

		for (const struct interval *node = &all[i]; node != NULL; node = node->up)
			depth++;
		assert_in_range(depth, 1, 50);
		interval_tree_remove(&t, &all[i]);
	}
	assert_null(t.root);
	free(all);
}
