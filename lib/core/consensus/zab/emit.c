/*
 * Produces the output of each step of the Zab core. It turns the work that event handlers have
 * marked as pending into effects for the host, such as records to store and messages to send. A
 * record precedes the effects that depend on it. Work that does not fit into the output stays
 * pending, and core_out.more is set.
 *
 * A message with a promise or an acknowledgement carries the sequence number of the record that
 * stores it, and the host sends the message only when that record is durable.
 *
 * A follower's phase is ZAB_MATCHING while the leader searches for the point where their logs
 * match, ZAB_STREAMING while it is sent entries, and ZAB_BEHIND if it needs a snapshot. Its
 * progress.next is the next index to send. The entries before z->log.first are not in memory.
 */
#include "core/consensus/zab/zab.h"

#include "base/array.h"
#include "base/assert.h"
#include "core/consensus/effects.h"

#include "base/banned.h"

enum {
	HEAD_ROOM = 1024
};

/* Append a message to the peer's queue (to->owed). It replaces any queued message of its type. */
void zab_queue_message(struct zab *z, struct zab_peer *to, struct zab_head head)
{
	uint32_t kept = 0;

	assert(to != NULL);
	assert(head.type != 0);
	head.promised = z->promised;
	for (uint32_t i = 0; i < to->owed_count; i++) {
		const struct zab_head *older = &to->owed[i];

		/*
		 * Keep the messages of other types. A replaced ACKEPOCH passes on is_new, which
		 * makes its promise count, if both are for the same attempt to synchronize (sync)
		 * and the same epoch.
		 */
		if (older->type != head.type)
			to->owed[kept++] = *older;
		else if (older->sync == head.sync && older->promised == head.promised)
			head.is_new = head.is_new || older->is_new;
	}
	to->owed[kept] = head;
	to->owed_count = kept + 1;
}

/*
 * Emit a state record if one is due. It holds the promised epoch, and the index after which the log
 * was truncated, if any. Return false if out is full.
 */
static bool emit_state(struct zab *z, struct core_out *out)
{
	const uint64_t state[] = { z->promised, z->cut };
	struct core_effect *effect;

	assert(z->state_seq <= z->seq);
	if (!z->owes_state)
		return true;
	effect = effects_state(out, state, ARRAY_COUNT(state));
	if (effect == NULL)
		return false;
	z->state_seq = effect->seq = ++z->seq;
	z->cut = UINT64_MAX; /* a truncation is recorded only once */
	z->owes_state = false;
	return true;
}

uint64_t zab_known_leader(const struct zab *z)
{
	return z->role == ZAB_BROADCAST || z->is_uptodate ? z->leader : 0;
}

/* Tell the host about a new leader or epoch, pending snapshot work, and newly committed entries. */
static void emit_host_effects(struct zab *z, struct core_out *out)
{
	uint64_t leader = zab_known_leader(z);
	struct core_effect *effect;

	assert(z->log.unsaved == z->log.last + 1);
	assert(leader != z->config.self || z->role == ZAB_BROADCAST);
	if ((leader != z->emitted_leader || z->promised != z->emitted_epoch) &&
	    effects_role(out, z->state_seq, leader, z->promised, leader == z->config.self)) {
		z->emitted_leader = leader;
		z->emitted_epoch = z->promised;
	}
	/* Both the install of a snapshot and a trim of the log wait for all records so far. */
	snapshots_emit(&z->snapshots, out, z->seq, z->seq);
	if (z->commit <= z->commit_emitted)
		return;
	if (z->snapshots.install_index != 0)
		return; /* the state machine must not advance during the install of a snapshot */
	effect = effects_add(out, CORE_COMMIT);
	if (effect == NULL)
		return;
	assert(z->commit < z->log.unsaved);
	effect->index = z->commit;
	z->commit_emitted = z->commit;
}

/* Emit one message. Return false if out is full. */
static bool send(struct zab *z, struct core_out *out, const struct zab_peer *to,
		 struct zab_head *head, const struct core_entry *entries, uint32_t count)
{
	bool acknowledges_entries = head->type == ZAB_ACK || head->type == ZAB_ACKEPOCH;
	struct core_effect *effect = effects_add_head(out, CORE_SEND, HEAD_ROOM);

	if (effect == NULL)
		return false;
	assert(to->is_up);
	assert(head->promised <= z->promised);
	head->cluster = z->config.cluster;
	head->from = z->config.self;
	/* An acknowledgement waits for all records, and any other message for the state record. */
	effect->seq = acknowledges_entries ? z->seq : z->state_seq;
	effect->peer = to->id;
	effect->session = to->session;
	effect->entries = entries;
	effect->entry_count = count;
	effects_end_head(out, effect,
			 zab_encode(head, entries, count, out->bytes + out->bytes_used, HEAD_ROOM));
	return true;
}

static void emit_owed(struct zab *z, struct core_out *out, struct zab_peer *p)
{
	uint32_t sent = 0, kept = 0;

	assert(p->owed_count < ZAB_TYPES);
	assert(p->owed_count == 0 || p->owed[0].type != 0);
	while (sent < p->owed_count && send(z, out, p, &p->owed[sent], NULL, 0))
		sent++;
	for (uint32_t i = sent; i < p->owed_count; i++)
		p->owed[kept++] = p->owed[i];
	p->owed_count = kept;
}

/* Send the follower's next entries: a DIFF for old epochs, NEWLEADER on its own, or a PROPOSE. */
static bool send_entries(struct zab *z, struct core_out *out, struct zab_peer *p,
			 const struct core_entry *entries, uint32_t count)
{
	struct zab_head head = { .type = ZAB_PROPOSE,
				 .promised = z->promised,
				 .sync = p->sync,
				 .index = p->progress.next - 1,
				 .commit = z->commit };
	uint64_t bytes;
	uint32_t n;

	assert(p->phase == ZAB_STREAMING);
	assert(core_progress_may_send(&p->progress));
	/*
	 * z->start is the index of NEWLEADER, the first entry of this epoch. Limit the count, so
	 * that a DIFF ends before that entry, and NEWLEADER is sent alone.
	 */
	if (p->progress.next <= z->start) {
		head.type = p->progress.next < z->start ? ZAB_DIFF : ZAB_NEWLEADER;
		if (count > z->start - p->progress.next)
			count = head.type == ZAB_DIFF ? (uint32_t)(z->start - p->progress.next) : 1;
	}
	assert(entries[0].index == p->progress.next);
	n = effects_batch(&z->config, entries, count, &bytes);
	if (n == 0 || !send(z, out, p, &head, entries, n))
		return false; /* the first entry's body is lost, or out is full */
	core_progress_sent(&p->progress, p->progress.next + n - 1,
			   core_progress_slots(&z->config, bytes));
	return true;
}

/* Load entries that have left the ring, unless a load is already outstanding. */
static void emit_load(struct core_out *out, struct zab_peer *p, uint64_t first)
{
	assert(first > 0);
	assert(p->phase == ZAB_MATCHING || p->phase == ZAB_STREAMING);
	if (p->progress.is_load_out || !effects_load(out, p->id, first))
		return;
	p->progress.is_load_out = true;
	/* Matching moves backward, so the entries after the first would be of no use. */
	if (p->phase == ZAB_MATCHING)
		out->effects[out->count - 1].count = 1;
}

/* Resume the search for the point where the logs match, which has waited for a disk read. */
static void resume_matching(struct zab *z, struct zab_peer *p)
{
	zab_match_from(z, p, p->load_index); /* sets load_index if it still lacks an entry */
	if (p->load_index != 0 && z->loaded_count == 0)
		zab_mark_behind(p, p->load_index); /* not on disk either */
}

/* Send a follower the entries that were read from disk, if they are still the next it lacks. */
static void send_loaded(struct zab *z, struct core_out *out, struct zab_peer *p)
{
	if (z->loaded_count == 0) {
		/* They are gone from disk. Use a snapshot, unless the next entry is in memory. */
		if (p->progress.next < z->log.first)
			zab_mark_behind(p, p->progress.next - 1);
		return;
	}
	if (z->loaded[0].index == p->progress.next && core_progress_may_send(&p->progress))
		(void)send_entries(z, out, p, z->loaded, z->loaded_count);
}

/*
 * Use the entries that the host has read from disk for a follower (CORE_LOADED). This cannot wait,
 * because their payloads expire with this step.
 */
static void use_loaded(struct zab *z, struct core_out *out)
{
	struct zab_peer *p = zab_peer(z, z->loaded_for);

	assert(z->loaded_for != 0);
	assert(z->loaded_count <= CORE_BATCH_ENTRIES_MAX);
	if (p != NULL) {
		p->progress.is_load_out = false;
		if (p->phase == ZAB_MATCHING && p->load_index != 0)
			resume_matching(z, p);
		else if (p->phase == ZAB_STREAMING)
			send_loaded(z, out, p);
	}
	z->loaded_for = 0;
}

/* Send a follower the entries that it lacks, for as long as flow control allows. */
static void emit_stream(struct zab *z, struct core_out *out, struct zab_peer *p)
{
	struct core_progress *progress = &p->progress;

	assert(progress->state == CORE_PROGRESS_REPLICATE);
	assert(progress->match < progress->next);
	while (progress->next <= z->log.last && core_progress_may_send(progress)) {
		const struct core_entry *entries;
		uint32_t count = log_batch(&z->log, progress->next);

		if (progress->next <= z->log.base_index) {
			/* The entry was trimmed, so the follower needs a snapshot. */
			zab_mark_behind(p, progress->next - 1);
			return;
		}
		if (progress->next < z->log.first) {
			emit_load(out, p, progress->next); /* the entry is only on disk */
			return;
		}
		entries = effects_copy(out, &z->log, progress->next, count);
		if (entries == NULL || !send_entries(z, out, p, entries, count))
			return; /* out is full */
	}
}

/*
 * Emit what a follower needs in its current phase: a disk read to find where the histories match,
 * entries, or a snapshot.
 */
static void emit_follower(struct zab *z, struct core_out *out, struct zab_peer *p)
{
	assert(zab_is_replicating(z));
	assert(p->owed_count == 0);
	if (p->phase == ZAB_MATCHING && p->load_index != 0)
		emit_load(out, p, p->load_index);
	if (p->phase == ZAB_STREAMING)
		emit_stream(z, out, p);
	if (p->phase != ZAB_BEHIND)
		return;
	/*
	 * A snapshot must end after the point at which the follower is stuck, or the follower would
	 * ask again. If the latest does not, ask the host for a newer one.
	 */
	if (z->snapshot_index <= p->stuck_at)
		out->wants_snapshot = true;
	else if (effects_send_snapshot(out, p->id, p->session))
		p->phase = ZAB_ASKED; /* wait for the follower's new position */
}

void zab_emit(struct zab *z, struct core_out *out, bool is_more)
{
	assert(z->is_started);
	assert(out->count <= 1); /* at most a CORE_OUTCOME */
	if (!emit_state(z, out) || !effects_records(out, &z->log, &z->seq))
		return; /* out is full, and the records must precede all other effects */
	emit_host_effects(z, out);
	if (z->loaded_for != 0)
		use_loaded(z, out); /* entries that the host has just read from disk */
	if (is_more)
		return; /* another event follows, and its step sends the messages for both */
	for (uint32_t i = 0; i < ZAB_PEERS_MAX; i++) {
		struct zab_peer *p = &z->peers[i];

		if (p->id == 0 || !p->is_up)
			continue;
		emit_owed(z, out, p);
		/* Entries must not overtake queued messages that did not fit into out. */
		if (p->owed_count == 0 && zab_is_replicating(z) && zab_is_member(z, p->id))
			emit_follower(z, out, p);
	}
	reads_emit(&z->reads, out, zab_known_leader(z), zab_has_confirmed, z);
}
