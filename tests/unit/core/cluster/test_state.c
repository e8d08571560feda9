/*
 * Tests of which log entries change the replicated state.
 */
#include "core/cluster/state.h"

#include "unit/unit.h"

/* Apply a batch without items, and return whether it was accepted. */
static bool apply(struct cluster_state *s, const uint8_t *bytes, uint32_t size)
{
	const struct core_blob blob = { bytes, size };
	const struct core_entry entry = {
		.index = s->applied + 1, .epoch = 1, .kind = CORE_DATA, .blob = &blob
	};
	struct cluster_batch batch = {};
	const bool is_accepted = cluster_state_begin(s, &entry, &batch);

	if (is_accepted)
		assert_false(cluster_state_next(s, NULL));
	assert_int_equal(s->applied, entry.index);
	return is_accepted;
}

static void test_state__a_malformed_batch_does_not_displace_the_one_with_its_number(void **state)
{
	const struct core_members members = { .count = 1, .all = { { 1, CORE_VOTER } } };
	uint8_t head[CLUSTER_BATCH_HEAD_BYTES];
	struct cluster_state s;

	(void)state;
	cluster_state_init(&s, &members);
	cluster_batch_encode(&(struct cluster_batch){ .origin = 7, .number = 1 }, head);
	assert_false(apply(&s, head, sizeof(head) - 1));
	head[0]++; /* another format */
	assert_false(apply(&s, head, sizeof(head)));
	head[0]--;
	assert_true(apply(&s, head, sizeof(head)));
	assert_false(apply(&s, head, sizeof(head)));
	cluster_state_release(&s);
}
