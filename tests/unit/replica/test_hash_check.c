/*
 * Tests of whose hashes count when the members vote on which store has diverged.
 */
#include "replica/hash_check.h"

#include "base/mem.h"
#include "codec/wire.h"

#include "unit/unit.h"

enum {
	LEARNER = 4, /* the members 1 to 3 are voters */
	REMOVED = 5,
	OWN_HASH = 77,
	OTHER_HASH = 78
};

static void on_differs(void *)
{
}

/* Deliver a member's response, which differs from the hash of member 1. */
static void disagree(struct replica_hash_check *check, uint64_t member, uint64_t index)
{
	uint8_t bytes[2 * sizeof(uint64_t) + 1];
	struct wire_writer w = wire_writer(bytes, sizeof(bytes));

	wire_put_u64(&w, index);
	wire_put_u64(&w, OTHER_HASH);
	wire_put_u8(&w, /* is_request */ false);
	replica_hash_check_on_hash(check, member, 1, span_of(bytes, w.used));
}

static void add_members(struct replica_node *node)
{
	for (uint64_t id = 1; id <= LEARNER; id++) {
		struct cluster_member m = { .id = id,
					    .role = id == LEARNER ? CORE_LEARNER : CORE_VOTER };

		(void)snprintf(m.name, sizeof(m.name), "n%u", (unsigned)id);
		assert_true(cluster_members_put(&node->members, &m));
	}
}

static void test_hash_check__only_a_majority_of_voters_at_one_index_stops_a_member(void **state)
{
	struct replica_hash_history *hashes = mem_zalloc(1, sizeof(*hashes));
	struct replica_node node = {
		.config = { .loop = loop_new(), .self = 1, .on_differs = on_differs }
	};
	struct replica_hash_check check = { .node = &node, .hashes = hashes };

	(void)state;
	add_members(&node);
	replica_hash_history_add(hashes, 1, OWN_HASH);
	replica_hash_history_add(hashes, 2, OWN_HASH);
	replica_hash_check_compare(&check, 2, OWN_HASH);
	replica_hash_check_compare(&check, 3, OTHER_HASH); /* this member has no such hash */
	assert_int_equal(check.vote.index, 0);
	replica_hash_check_compare(&check, 1, OTHER_HASH);
	assert_int_equal(check.vote.index, 1);
	disagree(&check, 2, 1);
	disagree(&check, 2, 1);
	disagree(&check, LEARNER, 1);
	disagree(&check, REMOVED, 1);
	/* Later batches must neither join the vote nor restart it, or it might never end. */
	replica_hash_check_compare(&check, 2, OTHER_HASH);
	disagree(&check, 3, 2);
	assert_false(node.has_failed);
	disagree(&check, 3, 1);
	assert_true(node.has_failed);
	loop_free(node.config.loop);
	mem_free(hashes);
}

/* Member 1 has no links, so it awaits no other response. */
static void test_hash_check__a_member_accuses_itself_only_if_a_majority_has_answered(void **state)
{
	struct replica_hash_history *hashes = mem_zalloc(1, sizeof(*hashes));
	struct replica_node node = { .config = { .loop = loop_new(), .self = 1 } };
	const struct replica_lag lag = { .node = &node };
	struct replica_writes writes;
	struct replica_hash_check check = { .node = &node, .writes = &writes, .hashes = hashes };

	(void)state;
	add_members(&node);
	replica_writes_init(&writes, &node, NULL, &lag, hashes);
	replica_hash_history_add(hashes, 1, OWN_HASH);
	replica_hash_check_compare(&check, 1, OTHER_HASH);
	check.vote.end_ms = 0;
	replica_hash_check_expire(&check);
	assert_int_equal(check.vote.index, 0);
	assert_int_equal(writes.queued.count, 0);
	disagree(&check, 2, 1);
	check.vote.end_ms = 0;
	replica_hash_check_expire(&check);
	assert_int_equal(writes.queued.count, 1);
	replica_writes_release(&writes);
	loop_free(node.config.loop);
	mem_free(hashes);
}
