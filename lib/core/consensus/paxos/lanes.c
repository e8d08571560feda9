/*
 * Sends the Paxos leader's proposals (phase 2a messages) to one member.
 *
 * The leader keeps two streams, called lanes, for each member: new proposals, and older log
 * positions that the member has missed. New proposals have priority, so a member that returns after
 * an outage helps to choose new values before it has caught up.
 *
 * For a member p, p->fresh is the next new proposal to send, or 0 if there is none yet. The missed
 * positions (slots) are those from p->old.next up to, but excluding, p->old.end. Recent slots are
 * in memory, in a ring buffer. Older ones are on disk, and those up to disk_floor are only in the
 * snapshot.
 */
#include "core/consensus/paxos/paxos.h"

#include "base/assert.h"
#include "core/consensus/effects.h"
#include "core/consensus/progress.h"

#include "base/banned.h"

static struct paxos_message accept_of(const struct paxos *paxos, const struct paxos_peer *p)
{
	assert(paxos->role == PAXOS_LEADER);
	return (struct paxos_message){ .type = PAXOS_ACCEPT,
				       .ballot = paxos->ballot,
				       .chosen = paxos->chosen,
				       .round = paxos->reads.sent,
				       .number = p->sent,
				       .is_last = p->owes_beat };
}

/* Send one ACCEPT with up to count entries. Return the number sent. */
static uint32_t send_accept(struct paxos *paxos, struct core_out *out, struct paxos_peer *p,
			    const struct core_entry *entries, uint32_t count)
{
	struct paxos_message m = accept_of(paxos, p);
	uint64_t bytes;

	assert(count > 0);
	m.first = entries[0].index;
	m.count = effects_batch(&paxos->config, entries, count, &bytes);
	assert(m.count > 0);
	/* Advance the flow control counter by the cost of this message. The peer echoes it. */
	m.number += core_progress_slots(&paxos->config, bytes);
	if (!paxos_send(paxos, out, p, paxos->state_seq, m, entries))
		return 0;
	p->sent = m.number;
	/* The message also serves as a heartbeat, and announces the chosen prefix. */
	p->owes_beat = p->owes_chosen = false;
	assert(p->answered < p->sent);
	return m.count;
}

/*
 * Get the next slot that p has missed, which has left the ring: ask the host to read it from disk,
 * or else to send p a snapshot. is_load_out and is_snapshot_out mark that request as outstanding.
 */
void paxos_emit_load_or_snapshot(struct paxos *paxos, struct core_out *out, struct paxos_peer *p)
{
	/* p->old.next is the first slot that the peer has missed. */
	bool is_on_disk = p->old.next > paxos->disk_floor && !p->needs_snapshot;
	bool is_requested;

	assert(!p->is_snapshot_out);
	assert(p->is_up);
	if (!is_on_disk && paxos->snapshot_index < p->old.next) {
		/* The latest snapshot does not reach that slot, so ask the host for a new one. */
		out->wants_snapshot = true;
		return;
	}
	if (is_on_disk)
		is_requested = effects_load(out, p->id, p->old.next);
	else
		is_requested = effects_send_snapshot(out, p->id, p->session);
	if (!is_requested)
		return; /* out is full */
	p->is_load_out = is_on_disk;
	p->is_snapshot_out = !is_on_disk;
	p->needs_snapshot = false;
}

void paxos_emit_loaded(struct paxos *paxos, struct core_out *out)
{
	struct paxos_peer *p = paxos_peer(paxos, paxos->loaded_for);
	const struct core_entry *entries = paxos->loaded;
	uint32_t count = 0;

	assert(paxos->loaded_for != 0);
	assert(paxos->loaded_count <= CORE_BATCH_ENTRIES_MAX);
	paxos->loaded_for = 0;
	if (p == NULL || paxos->role != PAXOS_LEADER || !p->is_load_out)
		return; /* the peer, the leadership or the session has gone since the request */
	p->is_load_out = false;
	/* Use the entries up to the first one whose value is lost. */
	while (count < paxos->loaded_count && entries[count].blob != NULL)
		count++;
	if (count == 0) {
		p->needs_snapshot = true; /* the log on disk cannot supply the next slot */
		return;
	}
	/* Send them only if they are still the next slots that the peer lacks. */
	if (p->is_up && p->is_match_known && entries[0].index == p->old.next)
		p->old.next += send_accept(paxos, out, p, entries, count);
}

/*
 * Send one ACCEPT with the ring's slots from *next up to at most last, and advance *next. Return
 * false if out is full.
 */
static bool send_slots(struct paxos *paxos, struct core_out *out, struct paxos_peer *p,
		       uint64_t *next, uint64_t last)
{
	const struct core_entry *entries;
	uint32_t count = 0, sent;

	assert(*next <= last);
	while (count < CORE_BATCH_ENTRIES_MAX && *next + count <= last &&
	       paxos_slot(paxos, *next + count) != NULL)
		count++;
	entries = paxos_copy(paxos, out, *next, count);
	if (entries == NULL)
		return false;
	sent = send_accept(paxos, out, p, entries, count);
	/* Give back the space of the copied entries that did not fit into the message. */
	out->entries_used -= count - sent;
	*next += sent;
	return sent > 0;
}

/* Return true if the next slot that p has missed may be sent now. p accepts slots up to last. */
static bool may_send_missed(const struct paxos *paxos, const struct paxos_peer *p, uint64_t last)
{
	if (p->sent - p->answered > paxos->config.inflight_max / 2)
		return false; /* the other half of the in-flight limit is for new proposals */
	if (!p->is_match_known)
		return false; /* the peer has not reported what it lacks */
	if (p->old.next >= p->old.end || p->old.next > last)
		return false; /* it lacks nothing that it could accept now */
	return !p->is_load_out && !p->is_snapshot_out;
}

/*
 * Return whether new proposals, up to last, may overtake the slots that a member has missed. The
 * member cannot know that the values after its gap are chosen, so its next promise may carry them
 * all. Their total size must therefore stay below the limit on unchosen values.
 */
static bool may_overtake(const struct paxos *paxos, const struct paxos_peer *p, uint64_t last)
{
	uint64_t bytes = 0;

	if (paxos->config.unchosen_bytes_max == 0)
		return true; /* there is no limit */
	for (uint64_t i = p->match + 1; i <= last; i++) {
		const struct paxos_slot *slot = paxos_slot(paxos, i);

		if (slot == NULL || slot->blob == NULL)
			return false; /* its size is unknown */
		bytes += slot->blob->size;
	}
	return bytes < paxos->config.unchosen_bytes_max;
}

/*
 * Send p proposals from both lanes until its in-flight limit is reached. New proposals go first,
 * because clients are waiting for them.
 */
static void emit_lanes(struct paxos *paxos, struct core_out *out, struct paxos_peer *p)
{
	/*
	 * The last slot to send. A member accepts only slots within `reach` of its chosen prefix,
	 * and p->match is the end of the slots that it is known to have.
	 */
	uint64_t last = (p->match < paxos->chosen ? p->match : paxos->chosen) + paxos->reach;

	assert(p->answered <= p->sent);
	if (last > paxos->last)
		last = paxos->last;
	while (p->sent - p->answered < paxos->config.inflight_max) {
		/*
		 * Use the lane of new proposals if it has a slot to send, and either p has missed
		 * nothing, or the values that it lacks are small enough to be overtaken.
		 */
		bool has_fresh = p->fresh != 0 && p->fresh <= last;
		bool has_gap = p->old.next < p->old.end;
		bool is_fresh = has_fresh && (!has_gap || may_overtake(paxos, p, last));
		uint64_t *next = is_fresh ? &p->fresh : &p->old.next;

		if (!is_fresh && !may_send_missed(paxos, p, last))
			return; /* neither lane has anything to send now */
		if (paxos_slot(paxos, *next) != NULL) {
			if (!send_slots(paxos, out, p, next, is_fresh ? last : p->old.end - 1))
				return; /* out is full */
		} else if (is_fresh) {
			/* The new proposals have left the ring, so treat them as missed slots. */
			if (p->old.next >= p->old.end)
				p->old.next = p->fresh;
			p->old.end = p->fresh = paxos->last + 1;
		} else {
			/* The next missed slot has left the ring. */
			paxos_emit_load_or_snapshot(paxos, out, p);
			return;
		}
	}
}

void paxos_emit_lanes(struct paxos *paxos, struct core_out *out, struct paxos_peer *p)
{
	assert(p->is_up);
	assert(paxos->role == PAXOS_LEADER);
	emit_lanes(paxos, out, p);
	if ((p->owes_beat || p->owes_chosen) &&
	    paxos_send(paxos, out, p, paxos->state_seq, accept_of(paxos, p), NULL))
		p->owes_beat = p->owes_chosen = false;
}
