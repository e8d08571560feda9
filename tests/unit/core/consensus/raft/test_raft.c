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
				    .now_ms = r->now_ms,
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

/* Ask for a vote in term 3, for a log that ends at this position. Return whether it is granted. */
static bool grants_vote(struct raft *r, uint64_t from, uint64_t index, uint64_t epoch,
			struct core_out *out)
{
	const struct raft_message request = { .type = RAFT_VOTE,
					      .from = from,
					      .term = 3,
					      .index = index,
					      .epoch = epoch,
					      .is_transfer = true };

	receive(r, request, out);
	return raft_peer(r, from)->vote_reply.is_ok;
}

static void test_raft__the_vote_goes_to_one_candidate_whose_log_is_as_recent(void **state)
{
	const struct raft_message two = { .type = RAFT_APPEND, .from = 2, .term = 2, .count = 2 };
	struct core_out *out = mem_zalloc(1, sizeof(*out));
	struct raft *r = new_follower(out);

	(void)state;
	receive(r, two, out);
	receive(r,
		(struct raft_message){
			.type = RAFT_VOTE, .from = 3, .term = 2, .index = 2, .epoch = 2 },
		out);
	assert_int_equal(r->vote, 0); /* that term has a leader */
	assert_false(grants_vote(r, 2, 9, 1, out)); /* a longer log of an earlier term */
	assert_false(grants_vote(r, 2, 1, 2, out)); /* a shorter log of the same term */
	assert_true(grants_vote(r, 3, 2, 2, out));
	assert_false(grants_vote(r, 2, 9, 2, out));
	assert_true(grants_vote(r, 3, 2, 2, out)); /* the first reply may have been lost */
	mem_free(out);
	mem_free(r);
}

static void time_out(struct raft *r, struct core_out *out)
{
	raft_ops.step(r, &(struct core_event){ .type = CORE_TIMEOUT, .now_ms = r->now_ms + 1000 },
		      out);
}

static void approve(struct raft *r, enum raft_type type, uint64_t term, struct core_out *out)
{
	receive(r, (struct raft_message){ .type = type, .from = 2, .term = term, .is_ok = true },
		out);
}

static void test_raft__an_approval_counts_only_in_its_own_stage_of_an_election(void **state)
{
	struct core_out *out = mem_zalloc(1, sizeof(*out));
	struct raft *r = new_follower(out);

	(void)state;
	time_out(r, out);
	approve(r, RAFT_PREVOTE_REPLY, 1, out);
	assert_int_equal(r->role, RAFT_CANDIDATE);
	time_out(r, out);
	approve(r, RAFT_VOTE_REPLY, 1, out);
	approve(r, RAFT_PREVOTE_REPLY, 1, out);
	assert_int_equal(r->role, RAFT_PRECANDIDATE);
	approve(r, RAFT_PREVOTE_REPLY, 2, out);
	approve(r, RAFT_VOTE_REPLY, 1, out);
	approve(r, RAFT_PREVOTE_REPLY, 2, out);
	assert_int_equal(r->role, RAFT_CANDIDATE);
	approve(r, RAFT_VOTE_REPLY, 2, out);
	assert_int_equal(r->role, RAFT_LEADER);
	mem_free(out);
	mem_free(r);
}

static void test_raft__a_lost_body_is_replaced_only_by_that_of_the_same_entry(void **state)
{
	const struct core_entry damaged = { .index = 1, .epoch = 2, .kind = CORE_DATA };
	struct raft_message bodies = { .type = RAFT_BODIES, .from = 2, .term = 1, .count = 2 };
	struct core_out *out = mem_zalloc(1, sizeof(*out));
	struct raft *r = new_follower(out);

	(void)state;
	raft_follow(r, 2, RAFT_NO_LEADER);
	log_append(&r->log, &damaged);
	log_replayed(&r->log);
	receive(r, bodies, out);
	assert_int_equal(r->log.damaged, 1);
	bodies.term = 2;
	receive(r, bodies, out);
	assert_int_equal(r->log.damaged, UINT64_MAX);
	assert_int_equal(r->log.last, 1);
	mem_free(out);
	mem_free(r);
}
