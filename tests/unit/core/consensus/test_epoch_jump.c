/*
 * Tests that a core ignores an implausibly high ballot, term or epoch from a peer. A promise cannot
 * be revoked, so no leader could be elected after the highest number had been promised.
 */
#include "core/consensus/paxos/paxos.h"
#include "core/consensus/raft/raft.h"
#include "core/consensus/zab/zab.h"

#include "base/mem.h"
#include "unit/unit.h"

/* Create member 1 of three, connected to member 2. */
static void *new_member(const struct core_ops *ops, struct core_out *out)
{
	struct core_config config = {
		.cluster = 1,
		.self = 1,
		.election_ms = 100,
		.heartbeat_ms = 10,
		.window = 256,
		.pending_max = 64,
		.inflight_max = 8,
		.batch_bytes = 4096,
		.members = { .count = 3,
			     .all = { { 1, CORE_VOTER }, { 2, CORE_VOTER }, { 3, CORE_VOTER } } }
	};
	void *core = mem_zalloc(1, ops->size(&config));

	ops->init(core, &config);
	ops->step(core, &(struct core_event){ .type = CORE_START }, out);
	ops->step(core,
		  &(struct core_event){ .type = CORE_LINK, .peer = 2, .session = 1, .is_up = true },
		  out);
	return core;
}

static void tell(const struct core_ops *ops, void *core, const uint8_t *head, size_t size)
{
	struct core_out *out = mem_zalloc(1, sizeof(*out));
	struct core_event event = { .type = CORE_RECV,
				    .peer = 2,
				    .session = 1,
				    .head = head,
				    .head_size = (uint32_t)size,
				    .is_more = true };

	ops->step(core, &event, out);
	mem_free(out);
}

static uint64_t paxos_promises(struct paxos *r, uint64_t round)
{
	uint8_t head[CORE_HEAD_BYTES_MAX];
	struct paxos_message m = { .type = PAXOS_PREPARE,
				   .cluster = 1,
				   .from = 2,
				   .ballot = round * PAXOS_TAGS + paxos_tag(2),
				   .round = r->rules,
				   .is_forced = true };

	tell(&paxos_ops, r, head, paxos_encode(&m, NULL, head, sizeof(head)));
	return r->promised / PAXOS_TAGS;
}

static void test_epoch_jump__an_implausibly_high_ballot_is_not_promised(void **state)
{
	struct core_out *out = mem_zalloc(1, sizeof(*out));
	struct paxos *r = new_member(&paxos_ops, out);

	(void)state;
	assert_int_equal(paxos_promises(r, 5), 5);
	assert_int_equal(paxos_promises(r, PAXOS_BALLOT_MAX / PAXOS_TAGS - 1), 5);
	assert_int_equal(paxos_promises(r, 6 + CORE_JUMP_MAX), 5);
	assert_int_equal(paxos_promises(r, 5 + CORE_JUMP_MAX), 5 + CORE_JUMP_MAX);
	mem_free(out);
	mem_free(r);
}

static uint64_t raft_promises(struct raft *r, uint64_t term)
{
	uint8_t head[CORE_HEAD_BYTES_MAX];
	struct raft_message m = { .type = RAFT_HEARTBEAT, .cluster = 1, .from = 2, .term = term };

	tell(&raft_ops, r, head, raft_encode(&m, head, sizeof(head)));
	return r->term;
}

static void test_epoch_jump__an_implausibly_high_term_is_not_adopted(void **state)
{
	struct core_out *out = mem_zalloc(1, sizeof(*out));
	struct raft *r = new_member(&raft_ops, out);

	(void)state;
	assert_int_equal(raft_promises(r, 5), 5);
	assert_int_equal(raft_promises(r, UINT64_MAX - 1), 5);
	assert_int_equal(raft_promises(r, 6 + CORE_JUMP_MAX), 5);
	assert_int_equal(raft_promises(r, 5 + CORE_JUMP_MAX), 5 + CORE_JUMP_MAX);
	mem_free(out);
	mem_free(r);
}

static uint64_t zab_hears(struct zab *z, uint64_t epoch)
{
	uint8_t head[CORE_HEAD_BYTES_MAX];
	struct zab_head h = { .type = ZAB_VOTE, .cluster = 1, .from = 2, .promised = epoch };

	tell(&zab_ops, z, head, zab_encode(&h, NULL, 0, head, sizeof(head)));
	return z->seen;
}

static void test_epoch_jump__an_implausibly_high_epoch_is_ignored(void **state)
{
	struct core_out *out = mem_zalloc(1, sizeof(*out));
	struct zab *z = new_member(&zab_ops, out);

	(void)state;
	assert_int_equal(zab_hears(z, 5), 5);
	assert_int_equal(zab_hears(z, UINT32_MAX), 5);
	assert_int_equal(zab_hears(z, 6 + ZAB_JUMP_MAX), 5);
	assert_int_equal(zab_hears(z, 5 + ZAB_JUMP_MAX), 5 + ZAB_JUMP_MAX);
	assert_true(zab_may_lead(z)); /* epochs are not exhausted */
	mem_free(out);
	mem_free(z);
}
