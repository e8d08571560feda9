/*
 * Sends the Paxos leader's proposals (phase 2a messages) to one member.
 *
 * The leader keeps two streams, called lanes, for each member: new proposals, and older log
 * positions that the member has missed. New proposals have priority, so a member that returns after
 * an outage helps to choose new values before it has caught up.
 */
#include "core/consensus/paxos/paxos.h"

#include "base/assert.h"
#include "core/consensus/effects.h"
#include "core/consensus/progress.h"

#include "base/banned.h"

static struct paxos_message accept_of(const struct paxos *r, const struct paxos_peer *p)
{
	assert(r->role == PAXOS_LEADER);
	return (struct paxos_message){ .type = PAXOS_ACCEPT,
				       .ballot = r->ballot,
				       .chosen = r->chosen,
				       .round = r->reads.sent,
				       .number = p->sent,
				       .is_last = p->owes_beat };
}

/* Send one ACCEPT with up to count entries. Return the number sent. */
static uint32_t send_accept(struct paxos *r, struct core_out *out, struct paxos_peer *p,
			    const struct core_entry *entries, uint32_t count)
{
	struct paxos_message m = accept_of(r, p);
	uint64_t bytes;

	assert(count > 0);
	m.first = entries[0].index;
	m.count = effects_batch(&r->config, entries, count, &bytes);
	assert(m.count > 0);
	m.number += core_progress_slots(&r->config, bytes);
	if (!paxos_send(r, out, p, r->state_seq, m, entries))
		return 0;
	p->sent = m.number;
	p->owes_beat = p->owes_chosen = false;
	assert(p->answered < p->sent);
	return m.count;
}

void paxos_emit_far(struct paxos *r, struct core_out *out, struct paxos_peer *p)
{
	bool is_on_disk = p->old.next > r->disk_floor && !p->needs_snapshot;

	assert(!p->is_snapshot_out);
	assert(p->is_up);
	if (!is_on_disk && r->snapshot_index < p->old.next) {
		out->wants_snapshot = true;
		return;
	}
	if (!(is_on_disk ? effects_load(out, p->id, p->old.next)
			 : effects_send_snapshot(out, p->id, p->session)))
		return;
	p->is_load_out = is_on_disk;
	p->is_snapshot_out = !is_on_disk;
	p->needs_snapshot = false;
}

void paxos_emit_loaded(struct paxos *r, struct core_out *out)
{
	struct paxos_peer *p = paxos_peer(r, r->loaded_for);
	const struct core_entry *entries = r->loaded;
	uint32_t count = 0;

	assert(r->loaded_for != 0);
	assert(r->loaded_count <= CORE_BATCH_ENTRIES_MAX);
	r->loaded_for = 0;
	if (p == NULL || r->role != PAXOS_LEADER || !p->is_load_out)
		return;
	p->is_load_out = false;
	while (count < r->loaded_count && entries[count].blob != NULL)
		count++;
	if (count == 0)
		p->needs_snapshot = true;
	else if (p->is_up && p->is_match_known && entries[0].index == p->old.next)
		p->old.next += send_accept(r, out, p, entries, count);
}

/*
 * Send one ACCEPT with the ring's slots from *next up to at most last, and advance *next. Return
 * false if out is full.
 */
static bool send_slots(struct paxos *r, struct core_out *out, struct paxos_peer *p, uint64_t *next,
		       uint64_t last)
{
	const struct core_entry *entries;
	uint32_t count = 0, sent;

	assert(*next <= last);
	while (count < CORE_BATCH_ENTRIES_MAX && *next + count <= last &&
	       paxos_slot(r, *next + count) != NULL)
		count++;
	entries = paxos_copy(r, out, *next, count);
	if (entries == NULL)
		return false;
	sent = send_accept(r, out, p, entries, count);
	out->entries_used -= count - sent;
	*next += sent;
	return sent > 0;
}

/*
 * Send new proposals first, because clients are waiting for them. Then send missed slots, using at
 * most half of the in-flight limit. The member accepts only slots within reach of its chosen
 * prefix, and `last` is a conservative estimate of that bound.
 */
static void emit_lanes(struct paxos *r, struct core_out *out, struct paxos_peer *p)
{
	uint64_t last = (p->match < r->chosen ? p->match : r->chosen) + r->reach;

	assert(p->answered <= p->sent);
	if (last > r->last)
		last = r->last;
	while (p->sent - p->answered < r->config.inflight_max) {
		bool is_fresh = p->fresh != 0 && p->fresh <= last;
		uint64_t *next = is_fresh ? &p->fresh : &p->old.next;

		if (!is_fresh && (p->sent - p->answered > r->config.inflight_max / 2 ||
				  !p->is_match_known || p->old.next >= p->old.end ||
				  p->old.next > last || p->is_load_out || p->is_snapshot_out))
			return;
		if (paxos_slot(r, *next) != NULL) {
			if (!send_slots(r, out, p, next, is_fresh ? last : p->old.end - 1))
				return;
		} else if (is_fresh) {
			/* The next slot has left the ring. Move everything to the old lane. */
			if (p->old.next >= p->old.end)
				p->old.next = p->fresh;
			p->old.end = p->fresh = r->last + 1;
		} else {
			paxos_emit_far(r, out, p);
			return;
		}
	}
}

void paxos_emit_lanes(struct paxos *r, struct core_out *out, struct paxos_peer *p)
{
	assert(p->is_up);
	assert(r->role == PAXOS_LEADER);
	emit_lanes(r, out, p);
	if ((p->owes_beat || p->owes_chosen) &&
	    paxos_send(r, out, p, r->state_seq, accept_of(r, p), NULL))
		p->owes_beat = p->owes_chosen = false;
}
