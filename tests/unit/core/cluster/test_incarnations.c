/*
 * Tests for the verdict on a data directory. The simulator covers crashes and random histories.
 */
#include "core/cluster/incarnations.h"

#include "unit/unit.h"

enum {
	OWN = 11
};

static const struct cluster_members members = { .count = 2, .all = { { .id = 1 }, { .id = 2 } } };

static enum incarnation_verdict check(const struct incarnations *known, uint64_t peer,
				      uint64_t generation)
{
	return incarnations_check(known, OWN,
				  (struct incarnation_evidence){ peer, OWN, generation });
}

static void test_incarnations__only_evidence_of_a_later_directory_accuses(void **state)
{
	struct incarnations known = { .count = 0 };

	(void)state;
	assert_int_equal(check(&known, 1, 0), INCARNATION_CURRENT);
	assert_int_equal(check(&known, 1, 1), INCARNATION_ROLLED_BACK);
	assert_true(incarnations_put(&known, &members, 1, 5));
	incarnations_advance(&known, 1);
	assert_int_equal(check(&known, 1, 0), INCARNATION_CURRENT);
	assert_int_equal(check(&known, 1, 1), INCARNATION_CURRENT);
	assert_int_equal(check(&known, 1, 2), INCARNATION_ROLLED_BACK);
	assert_int_equal(
		incarnations_check(&known, OWN, (struct incarnation_evidence){ 1, OWN + 1, 0 }),
		INCARNATION_LOST);
}

static void test_incarnations__sessions_with_other_peers_do_not_hide_a_rollback(void **state)
{
	struct incarnations known = { .count = 0 };

	(void)state;
	assert_true(incarnations_put(&known, &members, 1, 5));
	assert_true(incarnations_put(&known, &members, 2, 6));
	for (int i = 0; i < 100; i++)
		incarnations_advance(&known, 2);
	assert_int_equal(check(&known, 1, 1), INCARNATION_ROLLED_BACK);
}

static void test_incarnations__evidence_is_never_replaced_by_older_evidence(void **state)
{
	struct incarnations known = { .count = 0 };

	(void)state;
	assert_true(incarnations_put(&known, &members, 1, 5));
	assert_true(incarnations_observe(&known, 1, 9));
	assert_false(incarnations_observe(&known, 1, 8));
	assert_false(incarnations_put(&known, &members, 1, 6));
	assert_int_equal(incarnations_find(&known, 1)->incarnation, 5);
	assert_int_equal(incarnations_find(&known, 1)->generation, 9);
}

static void test_incarnations__a_forgotten_former_member_cannot_accuse(void **state)
{
	struct incarnations known = { .count = 0 };

	(void)state;
	for (uint64_t peer = 1; peer <= 3 * INCARNATIONS_MAX; peer++) {
		assert_true(incarnations_put(&known, &members, peer, 5));
		if (peer == 3)
			incarnations_advance(&known, peer);
	}
	assert_non_null(incarnations_find(&known, 1));
	assert_non_null(incarnations_find(&known, 2));
	assert_true(incarnations_put(&known, &members, 3, 5));
	assert_int_equal(check(&known, 3, 1), INCARNATION_CURRENT);
}
