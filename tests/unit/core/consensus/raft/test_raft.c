/* Tests for orders of events in the Raft core that a scenario cannot produce. */
#include "core/consensus/raft/raft.h"

#include "base/mem.h"
#include "unit/unit.h"

enum {
	LEADER = 2,
	DAMAGED = 3
};

/* Create member 1 of three, connected to the other two. */
static struct raft *new_follower(struct core_out *out)
{
	const struct core_config config = {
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
	struct raft *r = mem_zalloc(1, raft_ops.size(&config));
	struct core_event link = { .type = CORE_LINK, .session = 1, .is_up = true };

	raft_ops.init(r, &config);
	raft_ops.step(r, &(struct core_event){ .type = CORE_START }, out);
	for (link.peer = LEADER; link.peer <= DAMAGED; link.peer++)
		raft_ops.step(r, &link, out);
	return r;
}

/* Deliver a message with m.count empty entries, as part of a batch of events. */
static void receive(struct raft *r, struct raft_message m, struct core_out *out)
{
	static const struct core_blob empty;
	const struct core_blob *blobs[CORE_BATCH_ENTRIES_MAX];
	uint8_t head[CORE_HEAD_BYTES_MAX];
	struct core_event event = { .type = CORE_RECV,
				    .peer = m.from,
				    .session = 1,
				    .head = head,
				    .blobs = blobs,
				    .blob_count = m.count,
				    .is_more = true };

	m.cluster = 1;
	for (uint32_t i = 0; i < m.count; i++) {
		m.entries[i] = (struct core_entry){ .index = m.index + 1 + i,
						    .epoch = m.term,
						    .kind = CORE_DATA };
		blobs[i] = &empty;
	}
	event.head_size = (uint32_t)raft_encode(&m, head, sizeof(head));
	raft_ops.step(r, &event, out);
}

static void test_raft__a_request_for_a_body_is_dropped_if_its_entry_is_truncated(void **state)
{
	const struct raft_message three = {
		.type = RAFT_APPEND, .from = LEADER, .term = 1, .count = 3
	};
	const struct raft_message want = {
		.type = RAFT_WANT, .from = DAMAGED, .term = 1, .index = 3, .epoch = 1
	};
	const struct raft_message replacement = {
		.type = RAFT_APPEND, .from = LEADER, .term = 2, .count = 1
	};
	struct core_out *out = mem_zalloc(1, sizeof(*out));
	struct raft *r = new_follower(out);

	(void)state;
	receive(r, three, out);
	receive(r, want, out);
	assert_int_equal(raft_peer(r, DAMAGED)->bodies_from, 3);
	receive(r, replacement, out);
	assert_int_equal(r->log.last, 1);
	raft_ops.step(r, &(struct core_event){ .type = CORE_TIMEOUT }, out);
	for (uint32_t i = 0; i < out->count; i++)
		assert_int_not_equal(out->effects[i].peer, DAMAGED);
	assert_int_equal(raft_peer(r, DAMAGED)->bodies_from, 0);
	mem_free(out);
	mem_free(r);
}
