/*
 * Produces the output of each step of the Raft core. It turns the work that event handlers have
 * marked as pending into effects for the host, such as records to store. send.c produces the
 * messages to other members.
 *
 * A record precedes the effects that depend on it. Work that does not fit into the output stays
 * pending, and core_out.more is set.
 */
#include "core/consensus/raft/raft.h"

#include "base/array.h"
#include "base/assert.h"
#include "core/consensus/effects.h"

#include "base/banned.h"

/*
 * Emit a state record if one is due. It holds the term, the vote, and the index after which the log
 * was truncated, if any. Return false if out is full.
 */
static bool emit_state(struct raft *r, struct core_out *out)
{
	const uint64_t state[] = { r->term, r->vote, r->cut };
	struct core_effect *effect;

	assert(r->state_seq <= r->seq);
	if (!r->owes_state)
		return true;
	effect = effects_state(out, state, ARRAY_COUNT(state));
	if (effect == NULL)
		return false;
	r->state_seq = effect->seq = ++r->seq;
	r->cut = UINT64_MAX; /* a truncation is recorded only once */
	r->owes_state = false;
	assert(r->seq > r->persisted_seq);
	return true;
}

/* Tell the host about a new leader, pending snapshot work, and newly committed entries. */
static void emit_host_effects(struct raft *r, struct core_out *out)
{
	/* The host cannot apply an entry whose body is lost, so stop before the first one. */
	uint64_t commit = r->commit < r->log.damaged ? r->commit : r->log.damaged - 1;
	struct core_effect *effect;

	assert(r->commit_emitted <= r->commit);
	assert(r->log.unsaved > 0);
	assert(r->log.damaged > 0);
	if (r->owes_role &&
	    effects_role(out, r->state_seq, r->leader, r->term, r->role == RAFT_LEADER))
		r->owes_role = false;
	snapshots_emit(&r->snapshots, out, r->seq, r->seq);
	/*
	 * Report only entries already passed to CORE_PERSIST, because the host applies from those.
	 */
	if (commit >= r->log.unsaved)
		commit = r->log.unsaved - 1;
	if (commit <= r->commit_emitted)
		return;
	effect = effects_add(out, CORE_COMMIT);
	if (effect == NULL)
		return;
	effect->index = commit;
	r->commit_emitted = commit;
}

void raft_emit(struct raft *r, struct core_out *out, bool is_more)
{
	assert(r->is_started);
	assert(out->count <= 1); /* at most a CORE_OUTCOME */
	if (!emit_state(r, out) || !effects_records(out, &r->log, &r->seq))
		return; /* out is full, and the records must precede all other effects */
	emit_host_effects(r, out);
	/* Forward entries that the host has just read from disk. They expire with this step. */
	if (r->loaded_for != 0)
		raft_emit_loaded(r, out);
	if (is_more)
		return; /* another event follows, and its step sends the messages for both */
	for (uint32_t i = 0; i < RAFT_PEERS_MAX; i++)
		if (r->peers[i].is_up)
			raft_emit_to(r, out, &r->peers[i]);
	reads_emit(&r->reads, out, r->leader, raft_has_confirmed, r);
}
