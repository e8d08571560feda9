/*
 * What the disk remembers, record by record, before the member takes part again.
 */
#include "core/consensus/raft/raft.h"

#include "base/assert.h"
#include "codec/wire.h"

#include "base/banned.h"

static void replay_state(struct raft *r, const struct core_record *record)
{
	struct wire w = wire_reader(span_of(record->state, record->state_size));
	uint64_t term = wire_u64(&w), vote = wire_u64(&w), cut = wire_u64(&w);

	assert(record->type == CORE_RECORD_STATE);
	assert(!r->is_started);
	if (wire_done(&w) < 0)
		return; /* the host checks sums; a state of another length is none of ours */
	r->term = term;
	r->vote = vote;
	if (cut < r->log.last && cut + 1 >= r->log.first && cut >= r->log.base_index) {
		log_truncate(&r->log, cut + 1);
		raft_members_truncated(r, cut + 1);
	}
}

/*
 * Records come in the order in which they were written: a later one for an index replaces it and
 * what follows.
 */
static void replay_entry(struct raft *r, const struct core_entry *entry)
{
	const struct core_entry *held = log_at(&r->log, entry->index);

	assert(!r->is_started);
	assert(r->role == RAFT_FOLLOWER);
	if (entry->index <= r->log.base_index || entry->index > r->log.last + 1)
		return;
	if (held != NULL && held->epoch == entry->epoch) {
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
	if (entry->index != r->log.last + 1 || entry->epoch < log_last_epoch(&r->log))
		return;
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
	case CORE_RECORD_BASE:
		log_rebase(&r->log, record->index, record->epoch);
		r->commit = r->commit_emitted = r->applied = r->snapshot_index = record->index;
		raft_members_restored(r, record->index, &record->membership.now);
		break;
	}
	log_replayed(&r->log);
}

/*
 * What is committed is applied before this member has it on disk, for a quorum has; so a snapshot
 * may be durable before the term that it ends with. No vote was given in that term: it would have
 * waited for the disk.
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
