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
static void learn(struct paxos *paxos, uint64_t chosen)
{
	assert(paxos->role == PAXOS_FOLLOWER);
	paxos_extend(paxos);
	if (chosen > paxos->accepted)
		chosen = paxos->accepted;
	if (chosen > paxos->chosen)
		paxos_choose(paxos, chosen);
	assert(paxos->chosen <= paxos->accepted);
}

static void accept_entry(struct paxos *paxos, const struct core_entry *entry)
{
	const struct paxos_slot *slot = paxos_slot(paxos, entry->index);

	assert(entry->epoch == paxos->promised);
	assert(entry->blob != NULL);
	if (entry->index <= paxos->chosen)
		return;
	if (slot == NULL || slot->ballot != entry->epoch || slot->blob == NULL)
		paxos_put(paxos, entry);
}

/* Return true if this member is installing a snapshot, or needs one to replace a lost value. */
static bool awaits_snapshot(const struct paxos *paxos)
{
	return paxos->snapshots.install_index != 0 || paxos->is_stuck;
}

/*
 * Accept the m->count proposals of the current leader, for the slots from m->first on. m->chosen is
 * the end of the leader's chosen prefix; learn() advances this member's prefix toward it. The
 * response is only prepared here, in the fields of `from`, and is sent later in this step.
 */
void paxos_on_accept(struct paxos *paxos, struct paxos_peer *from, const struct paxos_message *m,
		     const struct core_entry *entries)
{
	uint64_t last = m->count == 0 ? 0 : m->first + m->count - 1;

	assert(from->is_up);
	assert(m->ballot == paxos->promised);
	assert(paxos->role == PAXOS_FOLLOWER);
	/* Responses echo the leader's flow control number and its round for confirming reads. */
	from->number = m->number;
	/* In an ACCEPT, is_last demands a heartbeat response. So does a new round of reads. */
	if (m->is_last || m->round != from->round)
		from->owes_answer = true;
	from->round = m->round;
	if (!awaits_snapshot(paxos))
		learn(paxos, m->chosen);
	if (awaits_snapshot(paxos) || last > paxos->chosen + paxos->reach) {
		/*
		 * This member needs a snapshot first, or the slots are beyond its reach. Ignore the
		 * proposals, and say so in the response. The leader resends them later.
		 */
		from->has_ignored = true;
		from->owes_answer = from->owes_answer || m->count > 0;
		return;
	}
	if (m->count == 0)
		return; /* a heartbeat */
	for (uint32_t i = 0; i < m->count; i++)
		accept_entry(paxos, &entries[i]);
	learn(paxos, m->chosen); /* again, because the new slots may have filled a hole */
	/*
	 * The response reports one run of accepted slots, from->first to from->last. Extend the run
	 * that waits to be reported if these slots continue it, or else start a new run. The slots
	 * of a dropped run are reported as part of the accepted prefix, once no hole precedes them.
	 */
	if (!from->owes_accepted || from->last + 1 != m->first)
		from->first = m->first;
	from->last = last;
	from->owes_accepted = true;
}
