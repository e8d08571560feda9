/*
 * Produces the pending Raft messages to other members.
 *
 * A vote or an acknowledgement must not be sent before it is on disk. Such a message therefore
 * carries the sequence number of the record that stores it, and the host sends the message only
 * when that record is durable.
 */
#include "core/consensus/raft/raft.h"

#include "base/assert.h"
#include "core/consensus/effects.h"

#include "base/banned.h"

enum {
	HEAD_ROOM = 1024
};

/*
 * Emit one message, which the host sends once the record seq is durable. Return false if out is
 * full. entries may be NULL if m->count is 0.
 */
static bool send(struct raft *r, struct core_out *out, const struct raft_peer *to, uint64_t seq,
		 struct raft_message *m, const struct core_entry *entries)
{
	struct core_effect *effect = effects_add_head(out, CORE_SEND, HEAD_ROOM);

	assert(to->is_up);
	assert(seq <= r->seq);
	if (effect == NULL)
		return false;
	m->cluster = r->config.cluster;
	m->from = r->config.self;
	effect->seq = seq;
	effect->peer = to->id;
	effect->session = to->session;
	effect->entries = entries;
	effect->entry_count = m->count;
	effects_end_head(out, effect, raft_encode(m, out->bytes + out->bytes_used, HEAD_ROOM));
	return true;
}

/* Send the replies that this member owes to peer p. Each stays pending if out is full. */
static void emit_answers(struct raft *r, struct core_out *out, struct raft_peer *p)
{
	assert(!r->owes_state);
	assert(p->is_up);
	if (p->owes_vote_reply && send(r, out, p, r->state_seq, &p->vote_reply, NULL))
		p->owes_vote_reply = false;
	if (p->owes_append_reply) {
		/*
		 * Hold an acknowledgement until its entries have been passed to the host for
		 * writing. It is then sent once all records so far (r->seq) are durable.
		 */
		bool is_ready = !p->append_reply.is_ok || p->append_reply.index < r->log.unsaved;
		uint64_t seq = p->append_reply_waits ? r->seq : r->state_seq;

		if (is_ready && send(r, out, p, seq, &p->append_reply, NULL))
			p->owes_append_reply = false;
	}
	if (p->owes_heartbeat_reply) {
		struct raft_message m = { .type = RAFT_HEARTBEAT_REPLY,
					  .term = r->term,
					  .round = p->heartbeat_round };

		if (send(r, out, p, r->state_seq, &m, NULL))
			p->owes_heartbeat_reply = false;
	}
}

/* Send a pending request for a vote, or for a pre-vote, which asks about the next term. */
static void emit_vote_request(struct raft *r, struct core_out *out, struct raft_peer *p)
{
	bool is_prevote = r->role == RAFT_PRECANDIDATE;
	struct raft_message m = { .type = is_prevote ? RAFT_PREVOTE : RAFT_VOTE,
				  .term = r->term + (is_prevote ? 1 : 0),
				  .index = r->log.last,
				  .epoch = log_last_epoch(&r->log),
				  .is_transfer = r->is_transfer_election };

	if (!p->owes_vote_request)
		return;
	assert(is_prevote || r->role == RAFT_CANDIDATE);
	if (send(r, out, p, r->state_seq, &m, NULL))
		p->owes_vote_request = false;
}

/* Add as many of the entries to m as fit in one message. */
static void put_entries(const struct raft *r, struct raft_message *m,
			const struct core_entry *entries, uint32_t count, uint64_t *bytes_out)
{
	assert(m->count == 0);
	m->count = effects_batch(&r->config, entries, count, bytes_out);
	assert(m->count <= count);
	for (uint32_t i = 0; i < m->count; i++) {
		m->entries[i] = entries[i];
		m->sizes[i] = entries[i].blob->size;
	}
}

/* Send an append from the peer's next index on. before_epoch is the previous entry's term. */
static bool send_append(struct raft *r, struct core_out *out, struct raft_peer *p,
			const struct core_entry *entries, uint32_t count, uint64_t before_epoch)
{
	struct raft_message m = { .type = RAFT_APPEND,
				  .term = r->term,
				  .index = p->progress.next - 1,
				  .epoch = before_epoch,
				  .commit = r->commit };
	uint64_t bytes;

	assert(r->role == RAFT_LEADER);
	assert(count == 0 || entries[0].index == p->progress.next);
	assert(before_epoch <= r->term);
	put_entries(r, &m, entries, count, &bytes);
	if (!send(r, out, p, r->state_seq, &m, entries))
		return false;
	core_progress_sent(&p->progress, p->progress.next + m.count - 1,
			   core_progress_slots(&r->config, bytes));
	return true;
}

/* Load entries that have left the ring, including the previous entry if its term is unknown. */
static void emit_load(struct raft *r, struct core_out *out, struct raft_peer *p)
{
	uint64_t next = p->progress.next, epoch;
	bool knows_before = log_epoch(&r->log, next - 1, &epoch);

	assert(r->role == RAFT_LEADER);
	assert(!p->progress.is_load_out);
	p->progress.is_load_out = effects_load(out, p->id, knows_before ? next : next - 1);
}

/*
 * Send the entries that the host has just read from disk (r->loaded) to the follower that needs
 * them (r->loaded_for). progress.next is the next index that this follower lacks.
 */
void raft_emit_loaded(struct raft *r, struct core_out *out)
{
	struct raft_peer *p = raft_peer(r, r->loaded_for);
	const struct core_entry *entries = r->loaded;
	uint32_t count = r->loaded_count;
	uint64_t before_epoch;

	assert(r->loaded_for != 0);
	r->loaded_for = 0;
	if (p == NULL || !p->is_up || r->role != RAFT_LEADER || !raft_is_member(r, p->id))
		return; /* the peer or the leadership has gone since the request */
	p->progress.is_load_out = false;
	if (!core_progress_may_send(&p->progress))
		return;
	/*
	 * An append names the term of the entry before it. Take that term from the first loaded
	 * entry, if the load included that predecessor, and otherwise from memory.
	 */
	if (count > 0 && entries[0].index == p->progress.next - 1) {
		before_epoch = entries[0].epoch;
		entries++;
		count--;
	} else if (!log_epoch(&r->log, p->progress.next - 1, &before_epoch)) {
		count = 0; /* the predecessor is neither on disk nor in memory */
	}
	/* Stop before the first entry whose payload was corrupt on disk. */
	for (uint32_t i = 0; i < count; i++)
		if (entries[i].blob == NULL)
			count = i;
	if (count == 0)
		p->progress.wants_snapshot = true; /* no longer on disk, so do not retry the load */
	else if (entries[0].index == p->progress.next) /* otherwise the load is stale */
		(void)send_append(r, out, p, entries, count, before_epoch);
}

/*
 * Send a follower appends for as long as flow control allows. If it needs entries that are not in
 * memory, request a disk read or a snapshot transfer instead.
 */
static void emit_entries(struct raft *r, struct core_out *out, struct raft_peer *p)
{
	struct core_progress *progress = &p->progress;

	assert(r->role == RAFT_LEADER);
	assert(raft_is_member(r, p->id));
	/* A probe is sent even without entries, to find out where the logs match. */
	while (core_progress_may_send(progress) &&
	       (progress->next <= r->log.last || progress->state == CORE_PROGRESS_PROBE)) {
		uint64_t before_epoch;
		uint32_t count;

		if (progress->wants_snapshot && progress->next > r->snapshot_index) {
			/* The latest snapshot is too old for the follower. Wait for a new one. */
			out->wants_snapshot = true;
			core_progress_wait(progress);
			return;
		}
		/* Send the snapshot if it is needed, or if the next entry was trimmed. */
		if (progress->wants_snapshot || progress->next <= r->log.base_index) {
			if (effects_send_snapshot(out, p->id, p->session))
				core_progress_snapshot(progress);
			return;
		}
		/* Read from disk if the next entry or its predecessor has left the ring. */
		if (!log_epoch(&r->log, progress->next - 1, &before_epoch) ||
		    (progress->next < r->log.first && progress->next <= r->log.last)) {
			emit_load(r, out, p);
			return;
		}
		count = log_batch(&r->log, progress->next);
		if (!effects_fit(out, count))
			return; /* out is full */
		if (!send_append(r, out, p, effects_copy(out, &r->log, progress->next, count),
				 count, before_epoch))
			return;
	}
}

/* Send a follower what the leader owes it: the order to take over, entries, and a heartbeat. */
static void emit_leading(struct raft *r, struct core_out *out, struct raft_peer *p)
{
	struct raft_message m = { .term = r->term };

	assert(r->role == RAFT_LEADER);
	assert(r->leader == r->config.self);
	if (p->owes_timeout_now) {
		m.type = RAFT_TIMEOUT_NOW;
		if (send(r, out, p, r->state_seq, &m, NULL))
			p->owes_timeout_now = false;
	}
	emit_entries(r, out, p);
	if (p->owes_heartbeat) {
		uint64_t match = p->progress.match;

		m.type = RAFT_HEARTBEAT;
		/* The follower may commit only the part of its log that is known to match. */
		m.commit = r->commit < match ? r->commit : match;
		m.round = r->reads.sent;
		if (send(r, out, p, r->state_seq, &m, NULL))
			p->owes_heartbeat = false;
	}
}

/* Send the bodies that another member requested, or nothing if they are unavailable. */
static void emit_bodies(struct raft *r, struct core_out *out, struct raft_peer *p)
{
	struct raft_message m = { .type = RAFT_BODIES,
				  .term = r->term,
				  .index = p->bodies_from - 1 };
	const struct core_entry *entries;
	uint64_t bytes;
	uint32_t count;

	assert(p->bodies_from != 0);
	if (log_at(&r->log, p->bodies_from) == NULL) {
		p->bodies_from = 0; /* the entry has left the ring since the request */
		return;
	}
	if (!effects_fit(out, CORE_BATCH_ENTRIES_MAX))
		return; /* out is full; try again in the next step */
	count = log_batch(&r->log, p->bodies_from);
	entries = effects_copy(out, &r->log, p->bodies_from, count);
	put_entries(r, &m, entries, count, &bytes);
	/* The request is finished once answered, or if this member has lost that body too. */
	if (m.count == 0 || send(r, out, p, r->state_seq, &m, entries))
		p->bodies_from = 0;
}

/*
 * Emit the pending work for the repair of lost bodies: first the answers to peer p's requests
 * (bodies or a snapshot), and then this member's own request for its first damaged entry.
 */
static void emit_repair(struct raft *r, struct core_out *out, struct raft_peer *p)
{
	assert(p->is_up);
	assert(!r->owes_state);
	if (p->bodies_from != 0)
		emit_bodies(r, out, p);
	/* If the latest snapshot is too old for the peer, ask the host once for a new one. */
	out->wants_snapshot |= p->needs_newer_snapshot;
	p->needs_newer_snapshot = false;
	if (p->owes_snapshot && effects_send_snapshot(out, p->id, p->session)) {
		p->owes_snapshot = false;
		p->is_snapshot_out = true;
	}
	if (p->owes_want) {
		struct raft_message m = { .type = RAFT_WANT,
					  .term = r->term,
					  .index = r->log.damaged };

		if (!log_epoch(&r->log, m.index, &m.epoch)) {
			/*
			 * The entry has left memory, so only a snapshot can replace it. That must
			 * reach log.lost, the last damaged entry that has left memory.
			 */
			m.needs_snapshot = true;
			m.index = r->log.lost;
		}
		/*
		 * Drop the request if all damage has been repaired meanwhile. Otherwise send it,
		 * without waiting for any record (0).
		 */
		if (r->log.damaged == UINT64_MAX || send(r, out, p, 0, &m, NULL))
			p->owes_want = false;
	}
}

void raft_emit_to(struct raft *r, struct core_out *out, struct raft_peer *p)
{
	assert(p->id != 0);
	assert(p->is_up);
	emit_answers(r, out, p);
	emit_repair(r, out, p);
	if (r->role != RAFT_LEADER)
		emit_vote_request(r, out, p);
	else if (raft_is_member(r, p->id))
		emit_leading(r, out, p);
}
