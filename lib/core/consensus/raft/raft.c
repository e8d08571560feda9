/*
 * Implements the common consensus interface (struct core_ops) for Raft: it initializes the core,
 * and passes each event to its handler.
 *
 * Each step handles one event, runs the timers, and then emits the pending effects, such as records
 * to store and messages to send.
 */
#include "core/consensus/raft/raft.h"

#include <string.h>

#include "base/assert.h"
#include "core/consensus/effects.h"

#include "base/banned.h"

static size_t raft_size(const struct core_config *config)
{
	assert(config->window > 0);
	assert(config->pending_max > 0);
	if (config->quorum_elect != 0 || config->quorum_commit != 0)
		return 0; /* Raft supports only majority quorums */
	return sizeof(struct raft) + config->window * sizeof(struct core_entry) +
	       config->pending_max * sizeof(struct reads_item);
}

static void raft_init(void *self, const struct core_config *config)
{
	struct raft *r = self;
	/* The same allocation holds the struct, the ring of entries, and the queue of reads. */
	struct core_entry *ring = (struct core_entry *)(void *)(r + 1);

	assert(config->members.count > 0);
	assert(config->cluster != 0);
	assert(raft_size(config) != 0);
	assert(config->self != 0);
	assert(config->pending_max <= config->window / 2);
	assert(config->window >= 4 * CORE_BATCH_ENTRIES_MAX);
	assert(config->inflight_max <= CORE_PROGRESS_INFLIGHT_MAX / 2);
	assert(config->election_ms > config->heartbeat_ms);
	memset(r, 0, raft_size(config));
	r->config = *config;
	r->random_state = config->seed;
	r->cut = UINT64_MAX; /* no truncation waits to be persisted */
	log_init(&r->log, ring, config->window);
	reads_init(&r->reads, (struct reads_item *)(void *)(ring + config->window),
		   config->pending_max);
	raft_members_restored(r, 0, &config->members);
}

/* Reject a request from a stale term, so that its sender learns the current term. */
static void answer_stale(struct raft *r, struct raft_peer *from, const struct raft_message *m)
{
	assert(m->term < r->term);
	assert(from->is_up);
	if (m->type == RAFT_APPEND || m->type == RAFT_HEARTBEAT) {
		from->owes_append_reply = true;
		from->append_reply_waits = false;
		from->append_reply =
			(struct raft_message){ .type = RAFT_APPEND_REPLY, .term = r->term };
	} else if (m->type == RAFT_VOTE) {
		from->owes_vote_reply = true;
		from->vote_reply =
			(struct raft_message){ .type = RAFT_VOTE_REPLY, .term = r->term };
	}
}

/* Apply Raft's rules about terms to a message, and then pass it to the handler for its type. */
static void receive(struct raft *r, struct raft_peer *from, const struct raft_message *m,
		    const struct core_event *event)
{
	bool is_from_leader =
		m->type == RAFT_APPEND || m->type == RAFT_HEARTBEAT || m->type == RAFT_TIMEOUT_NOW;
	/*
	 * A higher term in these messages is not adopted here. A pre-vote and its approval name a
	 * term that has not begun, and raft_on_vote ignores a candidate while the leader is alive.
	 */
	bool is_term_tentative = m->type == RAFT_VOTE || m->type == RAFT_PREVOTE ||
				 (m->type == RAFT_PREVOTE_REPLY && m->is_ok);

	assert(from->is_up);
	assert(from->id == m->from);
	/* These two messages repair entries that were corrupt on disk, regardless of terms. */
	if (m->type == RAFT_WANT) {
		raft_on_want(r, from, m);
		return;
	}
	if (m->type == RAFT_BODIES) {
		raft_on_bodies(r, m, event);
		return;
	}
	if (m->term > r->term && !is_term_tentative)
		raft_follow(r, m->term, is_from_leader ? from->id : RAFT_NO_LEADER);
	/* A pre-vote from an old term is denied by its own handler. */
	if (m->term < r->term && m->type != RAFT_PREVOTE) {
		answer_stale(r, from, m);
		return;
	}
	if (is_from_leader) {
		if (r->role == RAFT_LEADER || m->term == 0)
			return; /* forged: each term has at most one leader, and term 0 has none */
		if (r->role != RAFT_FOLLOWER || r->leader != from->id)
			raft_follow(r, m->term, from->id);
		r->heard_leader_ms = r->now_ms;
		r->misses_leader = false;
		raft_reset_election(r);
	}
	switch (m->type) {
	case RAFT_PREVOTE:
		raft_on_prevote(r, from, m);
		break;
	case RAFT_VOTE:
		raft_on_vote(r, from, m);
		break;
	case RAFT_PREVOTE_REPLY:
	case RAFT_VOTE_REPLY:
		raft_on_vote_reply(r, from, m);
		break;
	case RAFT_APPEND:
		raft_on_append(r, from, m, event);
		break;
	case RAFT_APPEND_REPLY:
		raft_on_append_reply(r, from, m);
		break;
	case RAFT_HEARTBEAT:
		raft_on_heartbeat(r, from, m);
		break;
	case RAFT_HEARTBEAT_REPLY:
		raft_on_heartbeat_reply(r, from, m);
		break;
	case RAFT_TIMEOUT_NOW:
		raft_campaign(r, /* is_transfer */ true); /* the leader hands over to this member */
		break;
	case RAFT_WANT:
	case RAFT_BODIES:
		break; /* handled above */
	}
}

/* Decode and validate a received message, and pass it to its handler. */
static void on_message(struct raft *r, const struct core_event *event)
{
	struct raft_peer *from = raft_peer(r, event->peer);
	struct raft_message m;

	assert(event->type == CORE_RECV);
	if (from == NULL || !from->is_up || from->session != event->session)
		return; /* it belongs to a session that has ended */
	if (!raft_decode(event->head, event->head_size, &m))
		return;
	if (m.cluster != r->config.cluster || m.from != event->peer)
		return; /* it is from another cluster, or names the wrong sender */
	if (m.count != event->blob_count ||
	    core_is_implausible_jump(r->term, m.term, CORE_JUMP_MAX))
		return; /* it is corrupt or forged */
	for (uint32_t i = 0; i < m.count; i++)
		if (event->blobs[i]->size != m.sizes[i])
			return;
	receive(r, from, &m, event);
}

/* Reset the state of a peer whose session (connection) was opened or closed. */
static void on_link(struct raft *r, const struct core_event *event)
{
	struct raft_peer *p = raft_peer_make(r, event->peer);

	assert(event->type == CORE_LINK);
	assert(event->session != 0);
	if (p == NULL)
		return; /* the table of peers is full */
	if (!event->is_up && p->session != event->session)
		return; /* a newer session has already replaced the one that closed */
	p->session = event->session;
	p->is_up = event->is_up;
	/* Drop the messages that were pending for the previous session. */
	p->owes_vote_reply = p->owes_append_reply = p->owes_heartbeat_reply = false;
	p->owes_timeout_now = p->owes_want = p->owes_snapshot = p->is_snapshot_out = false;
	p->bodies_from = 0;
	/*
	 * In a new session, a leader sends a heartbeat at once, and a candidate repeats its request
	 * to a voter that has not yet answered.
	 */
	p->owes_heartbeat = event->is_up && r->role == RAFT_LEADER;
	p->owes_vote_request = event->is_up && raft_is_voter(r, p->id) &&
			       p->ballot == BALLOT_NONE &&
			       (r->role == RAFT_PRECANDIDATE || r->role == RAFT_CANDIDATE);
	core_progress_reset(&p->progress, r->log.last + 1, p->progress.match,
			    r->config.inflight_max);
	if (!event->is_up && r->role == RAFT_FOLLOWER && r->leader == p->id)
		raft_miss_leader(r);
}

static void on_persisted(struct raft *r, uint64_t seq)
{
	assert(seq >= r->persisted_seq);
	assert(seq <= r->seq);
	r->persisted_seq = seq;
	log_persisted(&r->log, seq);
	if (r->role == RAFT_LEADER)
		raft_advance_commit(r);
}

static void on_heard(struct raft *r, const struct core_event *event)
{
	struct raft_peer *p = raft_peer(r, event->peer);

	assert(event->type == CORE_HEARD);
	if (p == NULL || !p->is_up || p->session != event->session)
		return;
	p->progress.heard_ms = r->now_ms;
	if (r->role != RAFT_FOLLOWER || r->leader != p->id || r->misses_leader)
		return;
	r->heard_leader_ms = r->now_ms;
	raft_reset_election(r);
}

/*
 * Change the election timeout. A leader checks once per timeout that a quorum has responded, so
 * shift that deadline by the difference. The current period thus keeps its start time.
 */
static void on_election_timeout_changed(struct raft *r, const struct core_event *event)
{
	assert(event->type == CORE_SET_ELECTION_TIMEOUT);
	assert(event->election_ms > r->config.heartbeat_ms);
	r->quorum_deadline_ms += event->election_ms - r->config.election_ms;
	r->config.election_ms = event->election_ms;
}

static void handle(struct raft *r, const struct core_event *event, struct core_out *out)
{
	switch (event->type) {
	case CORE_REPLAY:
		raft_replay(r, event->record);
		break;
	case CORE_START:
		raft_replayed(r);
		raft_reset_election(r);
		break;
	case CORE_RECV:
		on_message(r, event);
		break;
	case CORE_TIMEOUT:
		break; /* the timers run after every event */
	case CORE_LINK:
		on_link(r, event);
		break;
	case CORE_PROPOSE:
		raft_propose(r, event, out);
		break;
	case CORE_READ:
		raft_read(r, event, out);
		break;
	case CORE_TRANSFER:
		raft_transfer(r, event->peer);
		break;
	case CORE_PERSISTED:
		on_persisted(r, event->seq);
		break;
	case CORE_LOADED:
		/* raft_emit forwards these entries to the peer, later in this step. */
		r->loaded_for = event->peer;
		r->loaded = event->entries;
		r->loaded_count = event->entry_count;
		break;
	case CORE_APPLIED:
		assert(event->index >= r->applied);
		assert(event->index <= r->commit);
		r->applied = event->index;
		break;
	case CORE_SNAPSHOT:
		raft_on_snapshot(r, event);
		break;
	case CORE_HEARD:
		on_heard(r, event);
		break;
	case CORE_SET_ELECTION_TIMEOUT:
		on_election_timeout_changed(r, event);
		break;
	}
}

static void raft_step(void *self, const struct core_event *event, struct core_out *out)
{
	struct raft *r = self;

	assert(event->type >= CORE_REPLAY);
	assert(event->now_ms >= r->now_ms);
	r->now_ms = event->now_ms;
	effects_reset(out);
	handle(r, event, out);
	if (!r->is_started)
		return;
	raft_tick(r);
	raft_emit(r, out, event->is_more);
	raft_check(r);
}

static uint64_t raft_deadline(const void *self)
{
	const struct raft *r = self;
	uint64_t deadline;

	if (!r->is_started)
		return UINT64_MAX;
	if (r->role != RAFT_LEADER)
		return r->election_deadline_ms;
	deadline = r->heartbeat_deadline_ms < r->quorum_deadline_ms ? r->heartbeat_deadline_ms
								    : r->quorum_deadline_ms;
	if (r->transfer_to != 0 && r->transfer_deadline_ms < deadline)
		deadline = r->transfer_deadline_ms;
	return deadline;
}

const struct core_ops raft_ops = {
	.name = "raft",
	.size = raft_size,
	.init = raft_init,
	.step = raft_step,
	.deadline = raft_deadline,
	.check_invariants = raft_check_invariants,
	.describe = raft_describe,
};
