/*
 * Asserts the invariants of the Multi-Paxos core, which must hold after it has processed any event.
 * No message, however malformed, may violate them.
 */
#include "core/consensus/paxos/paxos.h"

#include "base/assert.h"

#include "base/banned.h"

static void check_slots(const struct paxos *paxos)
{
	assert(paxos->applied <= paxos->chosen);
	assert(paxos->commit_emitted <= paxos->chosen);
	assert(paxos->saved_chosen <= paxos->chosen);
	assert(paxos->snapshot_index <= paxos->chosen);
	assert(paxos->floor <= paxos->chosen);
	assert(paxos->disk_floor <= paxos->floor);
	assert(paxos->chosen <= paxos->accepted);
	assert(paxos->accepted <= paxos->last);
	assert(paxos->last <= paxos->chosen + paxos->config.window);
	assert(paxos->unsaved_first > paxos->unsaved_last || paxos->unsaved_last <= paxos->last);
}

static void check_disk(const struct paxos *paxos)
{
	assert(paxos->state_seq <= paxos->seq);
	assert(paxos->snapshots.install_index == 0 ||
	       paxos->snapshots.install_index >= paxos->chosen);
	assert(paxos->snapshots.install_index == 0 || paxos->role != PAXOS_LEADER);
}

static void check_members(const struct paxos *paxos)
{
	uint32_t voters = paxos_count(paxos->voters);

	assert(paxos->members.count > 0);
	assert(paxos->members.count <= CORE_MEMBERS_MAX);
	assert(paxos->peer_count <= PAXOS_PEERS_MAX);
	assert(paxos->quorum_elect <= voters);
	assert(paxos->quorum_commit <= voters);
	/* The two quorums must intersect (flexible, 3). */
	assert(paxos->quorum_elect + paxos->quorum_commit > voters);
}

static void check_peer(const struct paxos *paxos, const struct paxos_peer *p)
{
	assert(p->id != paxos->config.self);
	assert(p->answered <= p->sent);
	if (paxos->role != PAXOS_LEADER)
		return;
	assert(p->fresh <= paxos->last + 1);
	assert(p->round_acked <= paxos->reads.sent);
	assert(!p->is_match_known || p->match <= paxos->last);
	assert(!p->is_match_known || p->fresh != 0);
}

static void check_leader(const struct paxos *paxos)
{
	assert(paxos->leader == paxos->config.self);
	assert(paxos->ballot == paxos->promised);
	assert(paxos_count(paxos->promises & paxos->voters) >= paxos->quorum_elect);
	assert(paxos->last <= paxos->chosen + paxos->reach);
	assert(paxos->start <= paxos->last);
	assert(paxos->durable <= paxos->last);
	assert(paxos->reads.sent <= paxos->reads.wanted);
	assert(paxos->reads.count <= paxos->config.pending_max);
}

void paxos_check(const struct paxos *paxos)
{
	check_slots(paxos);
	check_disk(paxos);
	check_members(paxos);
	for (uint32_t i = 0; i < paxos->peer_count; i++)
		check_peer(paxos, &paxos->peers[i]);
	switch (paxos->role) {
	case PAXOS_FOLLOWER:
		assert(paxos->leader != paxos->config.self);
		assert(paxos->transfer_to == 0);
		break;
	case PAXOS_ASKING:
		assert(paxos->leader == 0);
		assert(paxos->ballot > paxos->promised);
		break;
	case PAXOS_PREPARING:
		assert(paxos->leader == 0);
		assert(paxos->ballot == paxos->promised);
		break;
	case PAXOS_LEADER:
		check_leader(paxos);
		break;
	}
}
