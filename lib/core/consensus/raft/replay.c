/*
 * Rebuilds a Raft member's state from its stored records at startup.
 */
#include "core/consensus/raft/raft.h"

#include "base/assert.h"
#include "codec/wire.h"

#include "base/banned.h"

/* Restore the term and the vote from a state record, and repeat the truncation that it records. */
static void replay_state(struct raft *r, const struct core_record *record)
{
	struct wire w = wire_reader(span_of(record->state, record->state_size));
	uint64_t term = wire_u64(&w), vote = wire_u64(&w), cut = wire_u64(&w);

	assert(record->type == CORE_RECORD_STATE);
	assert(!r->is_started);
	if (wire_done(&w) < 0)
		return; /* the host verifies checksums, so this record has a foreign format */
	r->term = term;
	r->vote = vote;
	/*
	 * cut is the last index to keep, or UINT64_MAX. Truncate if there are later entries, and
	 * all of them are in memory (from log.first on) and after the snapshot (base_index).
	 */
	if (cut < r->log.last && cut + 1 >= r->log.first && cut >= r->log.base_index) {
		log_truncate(&r->log, cut + 1);
		raft_members_truncated(r, cut + 1);
	}
}

/*
 * Restore one entry of the log. Records are replayed in write order. A later record with a
 * different term replaces the entry at its index and removes all following entries.
 */
static void replay_entry(struct raft *r, const struct core_entry *entry)
{
	const struct core_entry *held = log_at(&r->log, entry->index);

	assert(!r->is_started);
	assert(r->role == RAFT_FOLLOWER);
	if (entry->index <= r->log.base_index || entry->index > r->log.last + 1)
		return; /* the snapshot covers it, or it would leave a gap */
	if (held != NULL && held->epoch == entry->epoch) {
		/* A second record of the same entry matters only if it restores a lost body. */
		if (held->blob == NULL && entry->blob != NULL) {
			log_repair(&r->log, entry->index, entry->blob);
			if (entry->kind == CORE_CONFIG)
				raft_members_appended(r, entry);
		}
		return;
	}
	if (held != NULL) {
		log_truncate(&r->log, entry->index);
		raft_members_truncated(r, entry->index);
	}
	if (entry->index != r->log.last + 1)
		return; /* it is too old to be in the ring, so log_at has found nothing */
	if (entry->epoch < log_last_epoch(&r->log))
		return; /* terms never decrease along the log */
	log_append(&r->log, entry);
	if (entry->kind == CORE_CONFIG)
		raft_members_appended(r, entry);
}

void raft_replay(struct raft *r, const struct core_record *record)
{
	assert(r->log.records.count == 0);
	assert(!r->is_started);
	switch (record->type) {
	case CORE_RECORD_STATE:
		replay_state(r, record);
		break;
	case CORE_RECORD_ENTRY:
		replay_entry(r, &record->entry);
		break;
	case CORE_RECORD_BASE: /* a snapshot, which is committed and applied */
		log_rebase(&r->log, record->index, record->epoch);
		r->commit = r->commit_emitted = r->applied = r->snapshot_index = record->index;
		raft_members_restored(r, record->index, &record->membership.now);
		break;
	}
	log_replayed(&r->log); /* replayed entries are already on disk */
}

/*
 * A committed entry may be applied before it is durable locally, because a quorum has it. A
 * snapshot can therefore become durable before its last term does. This member cannot have voted in
 * that term, because a vote waits for the state record.
 */
void raft_replayed(struct raft *r)
{
	assert(r->role == RAFT_FOLLOWER);
	assert(!r->is_started);
	r->is_started = true;
	if (r->log.base_epoch <= r->term)
		return;
	r->term = r->log.base_epoch;
	r->vote = 0;
	r->owes_state = true;
}
