/*
 * Implements the acceptor's side of Paxos phase 2, in which it accepts the values that the leader
 * proposes (Paxos Made Simple, 2.2).
 *
 * An acceptor may accept a value in a slot (log position) even if it lacks earlier slots. The slot
 * must only be within a fixed distance, the reach, of the prefix of the log that the acceptor knows
 * to be chosen. The acceptor responds once its record of the value is durable.
 */
#include "core/consensus/paxos/paxos.h"

#include "base/assert.h"

#include "base/banned.h"

/*
 * Advance the chosen prefix to the index announced by the leader, which avoids a message per slot.
 * Only slots accepted under the leader's ballot count; a slot from an older ballot may hold a
 * different value.
 */
static void learn(struct paxos *r, uint64_t chosen)
{
	assert(r->role == PAXOS_FOLLOWER);
	paxos_extend(r);
	if (chosen > r->accepted)
		chosen = r->accepted;
	if (chosen > r->chosen)
		paxos_choose(r, chosen);
	assert(r->chosen <= r->accepted);
}

static void accept_entry(struct paxos *r, const struct core_entry *entry)
{
	const struct paxos_slot *slot = paxos_slot(r, entry->index);

	assert(entry->epoch == r->promised);
	assert(entry->blob != NULL);
	if (entry->index <= r->chosen)
		return;
	if (slot == NULL || slot->ballot != entry->epoch || slot->blob == NULL)
		paxos_put(r, entry);
}

void paxos_on_accept(struct paxos *r, struct paxos_peer *from, const struct paxos_message *m,
		     const struct core_entry *entries)
{
	uint64_t last = m->count == 0 ? 0 : m->first + m->count - 1;

	assert(from->is_up);
	assert(m->ballot == r->promised);
	assert(r->role == PAXOS_FOLLOWER);
	from->number = m->number;
	if (m->is_last || m->round != from->round)
		from->owes_answer = true;
	from->round = m->round;
	if (r->snapshots.install_index == 0 && !r->is_stuck)
		learn(r, m->chosen);
	if (r->snapshots.install_index != 0 || r->is_stuck || last > r->chosen + r->reach) {
		/* Report this in the response. The leader resends everything afterward. */
		from->has_ignored = true;
		from->owes_answer = from->owes_answer || m->count > 0;
		return;
	}
	if (m->count == 0)
		return;
	for (uint32_t i = 0; i < m->count; i++)
		accept_entry(r, &entries[i]);
	learn(r, m->chosen);
	/* Only the latest run above a gap is reported. The rest follow once the gap is filled. */
	if (!from->owes_accepted || from->last + 1 != m->first)
		from->first = m->first;
	from->last = last;
	from->owes_accepted = true;
}
