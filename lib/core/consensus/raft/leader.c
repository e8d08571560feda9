/*
 * Implements the Raft leader:
 *
 * - It accepts proposals, replicates them and commits them (Raft paper, 5.3 and 5.4.2).
 * - It serves linearizable reads by the ReadIndex method (Ongaro's thesis, 6.4).
 * - It transfers the leadership to another member on request (thesis 3.10).
 */
#include "core/consensus/raft/raft.h"

#include "base/assert.h"
#include "core/consensus/effects.h"

#include "base/banned.h"

static const struct core_blob empty_blob = { .data = (const uint8_t *)"", .size = 0 };

static void append_own(struct raft *r, enum core_kind kind, const struct core_blob *blob)
{
	struct core_entry entry = {
		.index = r->log.last + 1, .epoch = r->term, .kind = kind, .blob = blob
	};

	assert(blob != NULL);
	assert(r->role == RAFT_LEADER);
	log_append(&r->log, &entry);
	if (kind == CORE_CONFIG)
		raft_members_appended(r, &entry);
}

void raft_lead(struct raft *r)
{
	assert(r->role == RAFT_CANDIDATE);
	assert(r->log.damaged == UINT64_MAX);
	r->role = RAFT_LEADER;
	r->leader = r->config.self;
	r->owes_role = true;
	for (uint32_t i = 0; i < RAFT_PEERS_MAX; i++) {
		struct raft_peer *p = &r->peers[i];

		core_progress_reset(&p->progress, r->log.last + 1, 0, r->config.inflight_max);
		p->progress.heard_ms = r->now_ms;
		p->round_acked = 0;
		p->owes_vote_request = false;
		p->owes_heartbeat = false;
	}
	reads_lead(&r->reads);
	r->transfer_to = 0;
	r->term_start = r->log.last + 1;
	r->heartbeat_deadline_ms = r->now_ms + r->config.heartbeat_ms;
	r->quorum_deadline_ms = r->now_ms + r->config.election_ms;
	/*
	 * Append a no-op, because a new leader learns the commit index only by committing an entry
	 * of its own term (thesis 6.4).
	 */
	append_own(r, CORE_NOOP, &empty_blob);
	raft_advance_commit(r);
	assert(r->term_start <= r->log.last);
}

static void schedule_heartbeats(struct raft *r)
{
	assert(r->role == RAFT_LEADER);
	assert(r->now_ms + r->config.heartbeat_ms > r->now_ms);
	for (uint32_t i = 0; i < RAFT_PEERS_MAX; i++)
		if (raft_is_member(r, r->peers[i].id))
			r->peers[i].owes_heartbeat = true;
	r->heartbeat_deadline_ms = r->now_ms + r->config.heartbeat_ms;
}

static bool was_heard(const struct raft *r, const struct raft_peer *peer, uint64_t since_ms)
{
	(void)r; /* a NULL peer is this member, which always counts */
	return peer == NULL || peer->progress.heard_ms >= since_ms;
}

void raft_tick_leader(struct raft *r)
{
	assert(r->leader == r->config.self);
	assert(r->role == RAFT_LEADER);
	if (r->now_ms >= r->quorum_deadline_ms) {
		uint64_t since_ms = r->quorum_deadline_ms - r->config.election_ms;

		/* Step down unless a quorum has responded within the last period. */
		if (!raft_has_quorum(r, was_heard, since_ms)) {
			raft_follow(r, r->term, RAFT_NO_LEADER);
			return;
		}
		r->quorum_deadline_ms = r->now_ms + r->config.election_ms;
	}
	if (r->transfer_to != 0 && r->now_ms >= r->transfer_deadline_ms)
		r->transfer_to = 0; /* the transfer timed out; accept proposals again */
	if (r->now_ms >= r->heartbeat_deadline_ms) {
		/* A change of the voters can confirm a round of reads without any response. */
		(void)reads_next_round(&r->reads, raft_has_confirmed(r, r->reads.sent));
		schedule_heartbeats(r);
	}
}

static void emit_outcome(const struct raft *r, const struct core_event *event, struct core_out *out,
			 enum core_outcome outcome)
{
	assert(outcome != CORE_ACCEPTED || r->role == RAFT_LEADER);
	assert(outcome != CORE_ACCEPTED || event->type == CORE_PROPOSE);
	effects_outcome(out, event, outcome, r->leader, r->term, r->log.last);
}

/* Return whether a proposal is accepted, or the reason why it is not. */
static enum core_outcome check_proposal(const struct raft *r, const struct core_event *event)
{
	assert(event->type == CORE_PROPOSE);
	assert(r->applied <= r->commit);
	if (r->role != RAFT_LEADER)
		return CORE_NOT_LEADER;
	if (r->transfer_to != 0)
		return CORE_FULL; /* the target of a leadership transfer must catch up */
	if (r->log.last - r->commit >= r->config.pending_max)
		return CORE_FULL; /* too many entries are not yet committed */
	if (r->commit - r->applied >= r->config.pending_max)
		return CORE_FULL; /* too many are not yet applied */
	if (r->log.last + 1 - r->log.unsaved >= r->config.pending_max)
		return CORE_FULL; /* too many are not yet passed to the host for writing */
	/*
	 * The membership must not change until the leader has committed an entry of its own term
	 * (erratum to thesis 4.1).
	 */
	if (event->kind == CORE_CONFIG && r->commit < r->term_start)
		return CORE_FULL;
	return log_members_check(&r->members, event, r->commit);
}

void raft_propose(struct raft *r, const struct core_event *event, struct core_out *out)
{
	enum core_outcome outcome = check_proposal(r, event);

	assert(event->type == CORE_PROPOSE);
	if (outcome == CORE_ACCEPTED)
		append_own(r, event->kind, event->blob);
	emit_outcome(r, event, out, outcome);
}

/* Return the highest index that is durable on a quorum. */
static uint64_t quorum_match(struct raft *r)
{
	uint64_t matches[CORE_MEMBERS_MAX] = { 0 };

	assert(r->role == RAFT_LEADER);
	assert(r->log.durable <= r->log.last);
	for (uint32_t i = 0; i < r->members.now.count; i++) {
		const struct raft_peer *peer = raft_peer(r, r->members.now.all[i].id);

		assert(peer != NULL || r->members.now.all[i].id == r->config.self);
		matches[i] = peer == NULL ? r->log.durable : peer->progress.match;
	}
	return core_majority_index(&r->members.now, matches);
}

void raft_advance_commit(struct raft *r)
{
	uint64_t index = quorum_match(r), epoch;

	assert(r->role == RAFT_LEADER);
	if (index <= r->commit)
		return;
	/*
	 * An entry that a quorum has stored counts as committed only if it is from the current
	 * term. Older entries are committed along with it (paper 5.4.2).
	 */
	if (!log_epoch(&r->log, index, &epoch) || epoch != r->term)
		return;
	assert(index <= r->log.last);
	r->commit = index;
	assert(r->commit > r->commit_emitted);
	/*
	 * Announce the commit by a heartbeat to the members that have been sent all entries. The
	 * others learn it from their next append.
	 */
	for (uint32_t i = 0; i < RAFT_PEERS_MAX; i++)
		if (r->peers[i].progress.next > r->log.last && raft_is_member(r, r->peers[i].id))
			r->peers[i].owes_heartbeat = true;
	/* A removed leader steps down once the new configuration is committed (thesis 4.2.2). */
	if (r->members.index <= r->commit && !raft_is_voter(r, r->config.self))
		raft_follow(r, r->term, RAFT_NO_LEADER);
}

uint64_t raft_find_epoch(const struct log *log, uint64_t index, uint64_t epoch)
{
	uint64_t held;

	assert(log->last >= log->base_index);
	if (index > log->last)
		index = log->last;
	while (log_epoch(log, index, &held) && held > epoch)
		index--;
	assert(index <= log->last);
	return index;
}

/*
 * Return the next index to send after a follower has rejected an append. The rejection has a hint:
 * the highest position at which the follower's log may match.
 *
 * The terms of entries that have left the ring are known only on disk, so the hint may not help,
 * and the follower could return the same hint forever. In that case, back up by one batch of
 * entries. At the start of the retained log (the base), return an index that causes a snapshot to
 * be sent.
 */
static uint64_t next_after_refusal(const struct log *log, const struct raft_message *m)
{
	uint64_t next = raft_find_epoch(log, m->index, m->epoch) + 1, epoch;
	uint64_t refused = m->commit + 1; /* the first index of the rejected append */

	assert(!m->is_ok);
	/*
	 * In a rejection, m->commit is the index that preceded the append. Follow the hint if it
	 * moves backward, or if this log has the hinted term at that index.
	 */
	if (next < refused || (log_epoch(log, m->commit, &epoch) && epoch == m->epoch))
		return next > log->last + 1 ? log->last + 1 : next;
	/* If the oldest retained entry was rejected, only a snapshot helps, if there is one. */
	if (refused <= log->base_index + 1)
		return log->base_index == 0 ? 1 : log->base_index;
	/* Back up by one batch, but not past the oldest retained entry. */
	if (refused - log->base_index - 1 <= CORE_BATCH_ENTRIES_MAX)
		return log->base_index + 1;
	return refused - CORE_BATCH_ENTRIES_MAX;
}

static void record_response(struct raft *r, struct raft_peer *from)
{
	assert(r->role == RAFT_LEADER);
	assert(from->progress.heard_ms <= r->now_ms);
	from->progress.heard_ms = r->now_ms;
}

/* Return true if the rejection m refers to an append that is still outstanding. */
static bool is_rejection_current(const struct core_progress *p, const struct raft_message *m)
{
	/* In a rejection, m->commit is the `index` of the rejected append. */
	if (p->state == CORE_PROGRESS_SNAPSHOT)
		return false;
	if (p->state == CORE_PROGRESS_PROBE && m->commit != p->next - 1)
		return false;
	return p->state != CORE_PROGRESS_REPLICATE || m->commit < p->next;
}

/*
 * Handle a follower's reply to an append. An acknowledgement (is_ok) says that its log matches up
 * to m->index. A rejection asks for earlier entries, or for a snapshot that reaches m->index.
 * p->match is the highest index known to match, and p->next is the next index to send.
 */
void raft_on_append_reply(struct raft *r, struct raft_peer *from, const struct raft_message *m)
{
	struct core_progress *p = &from->progress;
	uint64_t old_match = p->match;

	assert(m->type == RAFT_APPEND_REPLY);
	assert(from->is_up);
	if (r->role != RAFT_LEADER || m->term != r->term)
		return; /* a reply to an earlier leadership */
	record_response(r, from);
	if (m->is_ok) {
		if (m->index > r->log.last)
			return; /* the reply acknowledges entries that were never sent */
		if (core_progress_matched(p, m->index)) {
			/*
			 * The match has advanced. If this follower lagged behind the commit index
			 * and has now been sent all entries, tell it the commit index.
			 */
			if (old_match < r->commit && p->next > r->log.last)
				from->owes_heartbeat = true;
			raft_advance_commit(r);
		}
		/*
		 * Hand over the leadership once the target of a transfer has caught up. The commit
		 * above may have ended the leadership, by removing this member.
		 */
		if (r->role == RAFT_LEADER && r->transfer_to == from->id && p->match == r->log.last)
			from->owes_timeout_now = true;
		return;
	}
	if (!is_rejection_current(p, m))
		return; /* the rejection is outdated */
	if (m->needs_snapshot && m->index > r->snapshot_index) {
		/*
		 * The latest snapshot does not cover the follower's lost entries. Ask the host for
		 * a newer one, and pause until it exists.
		 */
		from->needs_newer_snapshot = true;
		core_progress_wait(p);
		return;
	}
	if (m->needs_snapshot) {
		/* Stop the appends in flight, go back to index 1, and send the snapshot. */
		core_progress_rejected(p, 1);
		p->wants_snapshot = true;
		return;
	}
	core_progress_rejected(p, next_after_refusal(&r->log, m));
}

void raft_retry_waiting(struct raft *r)
{
	assert(r->snapshot_index <= r->commit);
	for (uint32_t i = 0; r->role == RAFT_LEADER && i < RAFT_PEERS_MAX; i++) {
		struct core_progress *p = &r->peers[i].progress;

		if (raft_is_member(r, r->peers[i].id) && p->state == CORE_PROGRESS_PROBE)
			core_progress_rejected(p, p->next);
	}
}

static void confirm_reads(struct raft *r)
{
	assert(r->role == RAFT_LEADER);
	if (reads_next_round(&r->reads, raft_has_confirmed(r, r->reads.sent)))
		schedule_heartbeats(r);
}

void raft_on_heartbeat_reply(struct raft *r, struct raft_peer *from, const struct raft_message *m)
{
	assert(m->type == RAFT_HEARTBEAT_REPLY);
	assert(from->is_up);
	if (r->role != RAFT_LEADER || m->term != r->term)
		return;
	record_response(r, from);
	if (m->round > from->round_acked && m->round <= r->reads.sent)
		from->round_acked = m->round;
	confirm_reads(r);
}

void raft_read(struct raft *r, const struct core_event *event, struct core_out *out)
{
	/*
	 * A new leader may not know the commit index yet, but everything that an earlier leader
	 * committed precedes term_start (thesis 6.4).
	 */
	uint64_t index = r->commit > r->term_start ? r->commit : r->term_start;

	assert(event->type == CORE_READ);
	if (r->role != RAFT_LEADER)
		emit_outcome(r, event, out, CORE_NOT_LEADER);
	else if (!reads_add(&r->reads, event->cookie, index))
		emit_outcome(r, event, out, CORE_FULL);
	else
		confirm_reads(r);
}

void raft_transfer(struct raft *r, uint64_t target)
{
	struct raft_peer *peer = raft_peer(r, target);

	if (r->role != RAFT_LEADER || peer == NULL || !raft_is_voter(r, target))
		return;
	assert(target != r->config.self);
	r->transfer_to = target;
	r->transfer_deadline_ms = r->now_ms + r->config.election_ms;
	if (peer->progress.match == r->log.last)
		peer->owes_timeout_now = true;
}
