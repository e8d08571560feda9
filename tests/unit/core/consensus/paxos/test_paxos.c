/*
 * Tests for the quorum configuration of Multi-Paxos and a few cases of message handling. The
 * simulator and the scenarios cover the rest of the protocol.
 */
#include "core/consensus/core.h"
#include "core/consensus/paxos/paxos.h"
#include "core/consensus/raft/raft.h"

#include "base/array.h"
#include "base/mem.h"
#include "unit/unit.h"

static size_t size_with(const struct core_ops *ops, uint32_t voters, uint32_t elect,
			uint32_t commit)
{
	struct core_config config = { .cluster = 1,
				      .self = 1,
				      .election_ms = 100,
				      .heartbeat_ms = 10,
				      .window = 256,
				      .pending_max = 64,
				      .inflight_max = 8,
				      .batch_bytes = 4096,
				      .quorum_elect = elect,
				      .quorum_commit = commit };

	config.members.count = voters;
	for (uint32_t i = 0; i < voters; i++)
		config.members.all[i] = (struct core_member){ .id = i + 1, .role = CORE_VOTER };
	return ops->size(&config);
}

static void test_paxos__quorums_that_may_not_intersect_are_rejected(void **state)
{
	(void)state;
	for (uint32_t voters = 1; voters <= 9; voters++)
		for (uint32_t elect = 1; elect <= 10; elect++)
			for (uint32_t commit = 1; commit <= 10; commit++) {
				bool is_right = elect <= voters && commit <= voters &&
						elect + commit > voters;

				assert_int_equal(size_with(&paxos_ops, voters, elect, commit) != 0,
						 is_right);
			}
}

static void test_paxos__a_quorum_size_of_zero_means_a_majority(void **state)
{
	(void)state;
	assert_int_not_equal(size_with(&paxos_ops, 5, 0, 0), 0);
	assert_int_not_equal(size_with(&paxos_ops, 5, 4, 0), 0);
	assert_int_not_equal(size_with(&paxos_ops, 5, 0, 3), 0);
	assert_int_equal(size_with(&paxos_ops, 5, 0, 2), 0);
}

static void test_paxos__raft_rejects_flexible_quorums(void **state)
{
	(void)state;
	assert_int_not_equal(size_with(&raft_ops, 5, 0, 0), 0);
	assert_int_equal(size_with(&raft_ops, 5, 4, 2), 0);
}

static void test_paxos__ids_with_the_same_ballot_tag_are_rejected(void **state)
{
	struct core_config config = { .members = { .count = 2,
						   .all = { { 5, CORE_VOTER },
							    { 5 + PAXOS_TAGS, CORE_VOTER } } },
				      .window = 256,
				      .pending_max = 64 };

	(void)state;
	assert_int_equal(paxos_ops.size(&config), 0);
	config.members.all[1].id++;
	assert_int_not_equal(paxos_ops.size(&config), 0);
}

/*
 * Deliver a message to member 1, by default from member 2. Its entry, if any, has `size` bytes (1
 * or 4000).
 */
static void tell(struct paxos *r, struct paxos_message m, uint32_t size, struct core_out *out)
{
	static const uint8_t bytes[4000];
	static const struct core_blob all[] = { { bytes, 1 }, { bytes, sizeof(bytes) } };
	const struct core_blob *blob = &all[size > 1];
	struct core_entry entry = {
		.index = m.first, .epoch = m.ballot, .kind = CORE_DATA, .blob = blob
	};
	uint8_t head[CORE_HEAD_BYTES_MAX];
	struct core_event event = { .type = CORE_RECV,
				    .peer = m.from != 0 ? m.from : 2,
				    .session = 1,
				    .head = head,
				    .blobs = &blob,
				    .blob_count = m.count,
				    .is_more = true };

	m.cluster = 1;
	m.from = event.peer;
	event.head_size = (uint32_t)paxos_encode(&m, &entry, head, sizeof(head));
	paxos_ops.step(r, &event, out);
}

/* Create member 1 of three, connected to member 2. `stored` is its only record, or NULL. */
static struct paxos *start_member(const struct core_record *stored, struct core_out *out)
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
	struct paxos *r = mem_zalloc(1, paxos_ops.size(&config));

	paxos_ops.init(r, &config);
	if (stored != NULL)
		paxos_ops.step(r, &(struct core_event){ .type = CORE_REPLAY, .record = stored },
			       out);
	paxos_ops.step(r, &(struct core_event){ .type = CORE_START }, out);
	paxos_ops.step(
		r,
		&(struct core_event){ .type = CORE_LINK, .peer = 2, .session = 1, .is_up = true },
		out);
	return r;
}

static struct paxos *new_member(struct core_out *out)
{
	return start_member(NULL, out);
}

static void test_paxos__an_accept_is_not_acknowledged_after_a_higher_promise(void **state)
{
	struct core_out *out = mem_zalloc(1, sizeof(*out));
	struct paxos *r = new_member(out);
	uint64_t ballot = PAXOS_TAGS + paxos_tag(2);
	struct paxos_message accept = {
		.type = PAXOS_ACCEPT, .ballot = ballot, .first = 1, .last = 1, .count = 1
	};
	struct paxos_message prepare = { .type = PAXOS_PREPARE,
					 .ballot = ballot + PAXOS_TAGS,
					 .round = r->rules,
					 .is_forced = true };

	(void)state;
	tell(r, accept, 1, out);
	assert_true(paxos_peer(r, 2)->owes_accepted);
	tell(r, prepare, 0, out);
	assert_int_equal(r->promised, ballot + PAXOS_TAGS);
	assert_false(paxos_peer(r, 2)->owes_accepted);
	mem_free(out);
	mem_free(r);
}

/* A message that does not fit into a peer frame would abort the sending process. */
static void test_paxos__a_promise_with_large_entries_is_split(void **state)
{
	struct core_out *out = mem_zalloc(1, sizeof(*out));
	struct paxos *r = new_member(out);
	uint64_t ballot = PAXOS_TAGS + paxos_tag(2);
	struct paxos_message prepare = { .type = PAXOS_PREPARE,
					 .ballot = ballot + PAXOS_TAGS,
					 .round = r->rules,
					 .is_forced = true };
	uint32_t reported = 0;

	(void)state;
	for (uint64_t i = 1; i <= 20; i++)
		tell(r,
		     (struct paxos_message){ .type = PAXOS_ACCEPT,
					     .ballot = ballot,
					     .first = i,
					     .last = i,
					     .count = 1 },
		     i <= 10 ? 4000 : 1, out);
	tell(r, prepare, 0, out);
	paxos_ops.step(r, &(struct core_event){ .type = CORE_TIMEOUT }, out);
	for (uint32_t i = 0; i < out->count; i++) {
		const struct core_effect *e = &out->effects[i];
		uint32_t bytes = 0;

		if (e->type != CORE_SEND)
			continue;
		for (uint32_t at = 0; at < e->entry_count; at++)
			bytes += e->entries[at].blob->size;
		assert_true(e->entry_count == 1 || bytes <= 4096);
		reported += e->entry_count;
	}
	assert_int_equal(reported, 20);
	mem_free(out);
	mem_free(r);
}

static void test_paxos__the_chosen_index_is_stored_after_a_few_large_values(void **state)
{
	struct core_out *out = mem_zalloc(1, sizeof(*out));
	struct paxos *r = new_member(out);
	struct paxos_message accept = { .type = PAXOS_ACCEPT,
					.ballot = PAXOS_TAGS + paxos_tag(2),
					.count = 1 };

	(void)state;
	for (uint64_t i = 1; i <= 20; i++) {
		accept.first = accept.last = i;
		accept.chosen = i - 1;
		tell(r, accept, i <= 10 ? 4000 : 1, out);
		assert_int_equal(r->chosen, i - 1);
		if (i <= 10)
			assert_true(r->chosen - r->saved_chosen <= 1);
	}
	assert_int_equal(r->saved_chosen, 10); /* small values cause no further records */
	mem_free(out);
	mem_free(r);
}

static void assert_election_timeout(const struct paxos *r, uint64_t timeout_ms)
{
	uint64_t wait_ms = paxos_ops.deadline(r) - r->now_ms;

	assert_true(wait_ms >= timeout_ms);
	assert_true(wait_ms < 2 * timeout_ms);
}

static void test_paxos__fruitless_ballots_lengthen_the_timeout_until_a_leader_is_heard(void **state)
{
	static const uint64_t factors[] = { 1, 1, 1, 1, 2, 4, 8, 16, 32, 64, 64, 64 };
	struct core_out *out = mem_zalloc(1, sizeof(*out));
	struct paxos *r = new_member(out);
	struct paxos_message prepare = { .type = PAXOS_PREPARE,
					 .ballot = paxos_tag(2),
					 .round = r->rules };

	(void)state;
	for (size_t i = 0; i < ARRAY_COUNT(factors); i++) {
		prepare.ballot += PAXOS_TAGS;
		tell(r, prepare, 0, out);
		assert_int_equal(r->promised, prepare.ballot);
		assert_election_timeout(r, factors[i] * r->config.election_ms);
	}
	tell(r, (struct paxos_message){ .type = PAXOS_ACCEPT, .ballot = prepare.ballot }, 0, out);
	assert_election_timeout(r, r->config.election_ms);
	mem_free(out);
	mem_free(r);
}

static void test_paxos__a_candidate_that_lacks_many_large_values_gets_no_support(void **state)
{
	struct core_out *out = mem_zalloc(1, sizeof(*out));
	struct paxos *r = new_member(out);
	const struct paxos_peer *candidate = paxos_peer(r, 2);
	struct paxos_message accept = { .type = PAXOS_ACCEPT,
					.ballot = PAXOS_TAGS + paxos_tag(2),
					.count = 1 };
	struct paxos_message request = { .ballot = accept.ballot + PAXOS_TAGS, .round = r->rules };

	(void)state;
	for (uint64_t i = 1; i <= 20; i++) {
		accept.first = accept.last = i;
		accept.chosen = i - 1;
		tell(r, accept, 4000, out);
	}
	paxos_miss_leader(r);
	r->election_deadline_ms = UINT64_MAX; /* the other member campaigns first */
	request.type = PAXOS_ASK;
	tell(r, request, 0, out);
	assert_false(candidate->owes_agree);
	request.type = PAXOS_PREPARE;
	tell(r, request, 0, out);
	assert_int_equal(r->promised, accept.ballot);

	request.chosen = 15;
	request.type = PAXOS_ASK;
	tell(r, request, 0, out);
	assert_true(candidate->owes_agree);
	request.type = PAXOS_PREPARE;
	tell(r, request, 0, out);
	assert_int_equal(r->promised, request.ballot);
	mem_free(out);
	mem_free(r);
}

/* Elect member 1 with the support of member 2. */
static void elect(struct paxos *r, struct core_out *out)
{
	struct paxos_message promise = {
		.type = PAXOS_PROMISE, .chosen = r->chosen, .first = r->chosen + 1, .is_last = true
	};

	paxos_campaign(r, true);
	promise.ballot = r->ballot;
	tell(r, promise, 0, out);
	assert_int_equal(r->role, PAXOS_LEADER);
}

/* Propose values of 4000 bytes until one is rejected. Return how many were accepted. */
static uint64_t propose_until_full(struct paxos *r, struct core_out *out)
{
	static const uint8_t bytes[4000];
	static const struct core_blob blob = { bytes, sizeof(bytes) };
	const struct core_event event = { .type = CORE_PROPOSE, .kind = CORE_DATA, .blob = &blob };
	const uint64_t before = r->last;

	do
		paxos_ops.step(r, &event, out);
	while (out->effects[0].outcome == CORE_ACCEPTED);
	assert_int_equal(out->effects[0].outcome, CORE_FULL);
	return r->last - before;
}

/* A promise carries all unchosen values, and must fit into the send queue of a link. */
static void test_paxos__a_leader_limits_the_size_of_its_unchosen_values(void **state)
{
	struct core_out *out = mem_zalloc(1, sizeof(*out));
	struct paxos *r = new_member(out);
	struct paxos_message accepted = { .type = PAXOS_ACCEPTED, .chosen = 3, .is_last = true };

	(void)state;
	r->config.unchosen_bytes_max = 5 * 4000;
	elect(r, out);
	assert_int_equal(propose_until_full(r, out), 5);

	/* The values that a new leader proposes again count too. */
	elect(r, out);
	assert_int_equal(propose_until_full(r, out), 0);

	/* The first three slots hold a no-op and two values. */
	paxos_ops.step(r, &(struct core_event){ .type = CORE_PERSISTED, .seq = r->seq }, out);
	accepted.ballot = r->ballot;
	tell(r, accepted, 0, out);
	assert_int_equal(r->chosen, 3);
	assert_int_equal(propose_until_full(r, out), 2);
	mem_free(out);
	mem_free(r);
}

/* Waiting writes take any free room at once, so a change that had to wait might never get any. */
static void test_paxos__large_unchosen_values_do_not_delay_a_change_of_members(void **state)
{
	struct core_out *out = mem_zalloc(1, sizeof(*out));
	struct paxos *r = new_member(out);
	uint8_t bytes[CORE_HEAD_BYTES_MAX];
	struct core_blob blob = { .data = bytes };
	const struct core_event event = { .type = CORE_PROPOSE,
					  .kind = CORE_CONFIG,
					  .blob = &blob };

	(void)state;
	blob.size = (uint32_t)core_members_encode(&r->members, bytes);
	r->config.unchosen_bytes_max = 5 * 4000;
	elect(r, out);
	assert_int_equal(propose_until_full(r, out), 5);
	paxos_ops.step(r, &event, out);
	assert_int_equal(out->effects[0].outcome, CORE_ACCEPTED);
	mem_free(out);
	mem_free(r);
}

/* Let a member acknowledge all slots up to index, and all messages that it was sent. */
static void acknowledge(struct paxos *r, const struct paxos_peer *peer, uint64_t index,
			struct core_out *out)
{
	const struct paxos_message accepted = { .type = PAXOS_ACCEPTED,
						.from = peer->id,
						.ballot = r->ballot,
						.chosen = index,
						.number = peer->sent,
						.is_last = true };

	tell(r, accepted, 0, out);
}

/* A member cannot know that the values after a gap are chosen, so its promise carries them all. */
static void test_paxos__a_member_gets_no_new_values_after_a_large_gap(void **state)
{
	const struct core_event link = {
		.type = CORE_LINK, .peer = 3, .session = 1, .is_up = true
	};
	struct core_out *out = mem_zalloc(1, sizeof(*out));
	struct paxos *r = new_member(out);
	const struct paxos_peer *late = paxos_peer(r, 3);
	uint64_t gap_end;

	(void)state;
	r->config.unchosen_bytes_max = 10 * 4000;
	elect(r, out);
	assert_int_equal(propose_until_full(r, out), 10);
	paxos_ops.step(r, &(struct core_event){ .type = CORE_PERSISTED, .seq = r->seq }, out);
	acknowledge(r, paxos_peer(r, 2), r->last, out);
	gap_end = r->last + 1;

	paxos_ops.step(r, &link, out);
	acknowledge(r, late, 0, out);
	assert_int_equal(propose_until_full(r, out), 10);
	assert_in_range(late->old.next, 2, gap_end - 1);
	assert_int_equal(late->fresh, gap_end);

	/* The new values follow the missed ones. */
	for (int round = 0; round < 10; round++) {
		acknowledge(r, late, late->old.next - 1, out);
		paxos_ops.step(r, &(struct core_event){ .type = CORE_TIMEOUT }, out);
	}
	assert_int_equal(late->old.next, gap_end);
	assert_int_equal(late->fresh, r->last + 1);
	mem_free(out);
	mem_free(r);
}

static void test_paxos__a_ballot_below_the_promised_one_is_refused(void **state)
{
	struct core_out *out = mem_zalloc(1, sizeof(*out));
	struct paxos *r = new_member(out);
	const uint64_t promised = 2 * PAXOS_TAGS + paxos_tag(2);
	struct paxos_message prepare = { .type = PAXOS_PREPARE,
					 .ballot = promised,
					 .round = r->rules };

	(void)state;
	tell(r, prepare, 0, out);
	prepare.ballot -= PAXOS_TAGS;
	tell(r, prepare, 0, out);
	assert_true(paxos_peer(r, 2)->owes_refusal);
	assert_int_equal(r->promised, promised);
	mem_free(out);
	mem_free(r);
}

static void test_paxos__a_candidate_counts_only_complete_answers_to_its_ballot(void **state)
{
	struct core_out *out = mem_zalloc(1, sizeof(*out));
	struct paxos *r = new_member(out);
	struct paxos_message agree = { .type = PAXOS_AGREE };
	struct paxos_message promise = { .type = PAXOS_PROMISE, .is_last = true };

	(void)state;
	paxos_campaign(r, /* is_forced */ true);
	agree.ballot = promise.ballot = r->ballot;
	paxos_campaign(r, /* is_forced */ false);
	tell(r, agree, 0, out);
	assert_int_equal(r->role, PAXOS_ASKING);
	agree.ballot = r->ballot;
	tell(r, agree, 0, out);
	tell(r, promise, 0, out);
	assert_int_equal(r->role, PAXOS_PREPARING);
	/* The later parts of a promise may report values that have been chosen. */
	promise.ballot = r->ballot;
	promise.is_last = false;
	tell(r, promise, 0, out);
	assert_int_equal(r->role, PAXOS_PREPARING);
	promise.is_last = true;
	tell(r, promise, 0, out);
	assert_int_equal(r->role, PAXOS_LEADER);
	mem_free(out);
	mem_free(r);
}

/* The member has accepted slot 2, but not slot 1. */
static void test_paxos__a_member_campaigns_despite_a_gap_but_not_with_a_lost_value(void **state)
{
	static const struct core_blob value = { (const uint8_t *)"x", 1 };
	struct core_out *out = mem_zalloc(1, sizeof(*out));
	struct core_record stored = {
		.type = CORE_RECORD_ENTRY,
		.entry = { .index = 2, .epoch = PAXOS_TAGS + paxos_tag(2), .kind = CORE_DATA }
	};
	struct paxos *r = start_member(&stored, out);

	(void)state;
	paxos_campaign(r, /* is_forced */ true);
	assert_int_equal(r->role, PAXOS_FOLLOWER);
	mem_free(r);
	stored.entry.blob = &value;
	r = start_member(&stored, out);
	paxos_campaign(r, /* is_forced */ true);
	assert_int_equal(r->role, PAXOS_PREPARING);
	mem_free(out);
	mem_free(r);
}
