/*
 * Tests for detecting a member that has lost its state. A member that has participated before must
 * not participate again without its state, as long as another member remembers it.
 */
#include "core/cluster/newcomer.h"

#include "unit/unit.h"

static struct cluster_members make(uint32_t count)
{
	struct cluster_members members = { .count = count };

	for (uint32_t i = 0; i < count; i++) {
		members.all[i].id = i + 1;
		members.all[i].role = CORE_VOTER;
		(void)snprintf(members.all[i].name, sizeof(members.all[i].name), "m%u", i + 1);
	}
	return members;
}

/* Return how many other members must confirm before member 1 may participate. */
static uint32_t answers(const struct cluster_members *members)
{
	struct newcomer d = newcomer_begin(members, 1, false);
	uint32_t asked = 0;

	while (d.first != NULL) {
		bool is_over = newcomer_confirm(&d, ++asked + 1);

		assert_int_equal(is_over, d.first == NULL);
		assert_false(newcomer_confirm(&d, asked + 1)); /* a duplicate does not count */
	}
	return asked;
}

static void test_newcomer__confirmations_intersect_every_earlier_majority(void **state)
{
	(void)state;
	for (uint32_t count = 2; count <= CORE_MEMBERS_MAX; count++) {
		struct cluster_members members = make(count);
		uint32_t others = count - 1, majority = count / 2 + 1, asked = answers(&members);

		assert_true(asked + (majority - 1) > others);
		/* It asks no more than necessary, because any member may be down. */
		assert_int_equal(asked + (majority - 1), others + 1);
	}
}

static void test_newcomer__only_initial_members_can_confirm(void **state)
{
	struct cluster_members members = make(3);
	struct newcomer d = newcomer_begin(&members, 1, false);
	char names[NEWCOMER_TEXT_BYTES];

	(void)state;
	assert_false(newcomer_confirm(&d, 9));
	assert_int_equal(newcomer_missing(&d, names), 2);
	assert_string_equal(names, "m2,m3");
	assert_false(newcomer_confirm(&d, 3));
	assert_int_equal(newcomer_missing(&d, names), 1);
	assert_string_equal(names, "m2");
	assert_true(newcomer_confirm(&d, 2));
	assert_int_equal(newcomer_missing(&d, names), 0);
	assert_false(newcomer_confirm(&d, 9)); /* a later answer changes nothing */
}

static void test_newcomer__a_sole_known_or_joining_member_needs_no_confirmation(void **state)
{
	struct cluster_members one = make(1), three = make(3);

	(void)state;
	assert_null(newcomer_begin(&one, 1, false).first);
	assert_null(newcomer_begin(&three, 1, true).first);
	assert_non_null(newcomer_begin(&three, 1, false).first);
	three.all[0].role = CORE_LEARNER;
	assert_null(newcomer_begin(&three, 1, false).first);
}
