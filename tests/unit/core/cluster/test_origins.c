/*
 * Tests of the table that keeps a resent batch of writes from being applied twice.
 */
#include "core/cluster/origins.h"

#include "unit/unit.h"

static void test_origins__a_batch_is_applied_once_even_if_it_arrives_late(void **state)
{
	struct cluster_origins origins = {};

	(void)state;
	assert_true(cluster_origins_add(&origins, 7, 2, 1));
	assert_true(cluster_origins_add(&origins, 7, 1, 2));
	assert_false(cluster_origins_add(&origins, 7, 1, 3));
	assert_false(cluster_origins_add(&origins, 7, 2, 4));
	assert_true(cluster_origins_add(&origins, 8, 1, 5));
	/* The window moves on, and no longer has the first two batches. */
	assert_true(cluster_origins_add(&origins, 7, CLUSTER_ORIGIN_WINDOW + 3, 6));
	assert_false(cluster_origins_add(&origins, 7, 2, 7));
}

static void test_origins__a_full_table_forgets_the_least_recently_used_origin(void **state)
{
	struct cluster_origins origins = {};
	uint64_t index = 0;

	(void)state;
	for (uint64_t origin = 1; origin <= CLUSTER_ORIGINS_MAX; origin++)
		assert_true(cluster_origins_add(&origins, origin, 1, ++index));
	assert_true(cluster_origins_add(&origins, 1, 2, ++index));
	assert_true(cluster_origins_add(&origins, CLUSTER_ORIGINS_MAX + 1, 1, ++index));
	for (uint64_t origin = 1; origin <= CLUSTER_ORIGINS_MAX + 1; origin++)
		assert_int_equal(cluster_origins_have(&origins, origin, 1), origin != 2);
}
