/*
 * Asserts the invariants of the Multi-Paxos core, which must hold after it has processed any event.
 * No message, however malformed, may violate them.
 */
#include "core/consensus/paxos/paxos.h"

#include "base/assert.h"

#include "base/banned.h"

static void check_slots(const struct paxos *r)
{
	assert(r->applied <= r->chosen);
	assert(r->commit_emitted <= r->chosen);
	assert(r->saved <= r->chosen);
	assert(r->snapshot_index <= r->chosen);
	assert(r->floor <= r->chosen);
	assert(r->disk_floor <= r->floor);
	assert(r->chosen <= r->accepted);
	assert(r->accepted <= r->last);
	assert(r->last <= r->chosen + r->config.window);
	assert(r->unsaved_first > r->unsaved_last || r->unsaved_last <= r->last);
}

static void check_disk(const struct paxos *r)
{
	assert(r->state_seq <= r->seq);
	assert(r->snapshots.install_index == 0 || r->snapshots.install_index >= r->chosen);
	assert(r->snapshots.install_index == 0 || r->role != PAXOS_LEADER);
}

static void check_members(const struct paxos *r)
{
	uint32_t voters = paxos_count(r->voters);

	assert(r->members.count > 0);
	assert(r->members.count <= CORE_MEMBERS_MAX);
	assert(r->peer_count <= PAXOS_PEERS_MAX);
	assert(r->quorum_elect <= voters);
	assert(r->quorum_commit <= voters);
	/* The two quorums must intersect (flexible, 3). */
	assert(r->quorum_elect + r->quorum_commit > voters);
}

static void check_peer(const struct paxos *r, const struct paxos_peer *p)
{
	assert(p->id != r->config.self);
	assert(p->answered <= p->sent);
	if (r->role != PAXOS_LEADER)
		return;
	assert(p->fresh <= r->last + 1);
	assert(p->round_acked <= r->reads.sent);
	assert(!p->is_match_known || p->match <= r->last);
	assert(!p->is_match_known || p->fresh != 0);
}

static void check_leader(const struct paxos *r)
{
	assert(r->leader == r->config.self);
	assert(r->ballot == r->promised);
	assert(paxos_count(r->promises & r->voters) >= r->quorum_elect);
	assert(r->last <= r->chosen + r->reach);
	assert(r->start <= r->last);
	assert(r->durable <= r->last);
	assert(r->reads.sent <= r->reads.wanted);
	assert(r->reads.count <= r->config.pending_max);
}

void paxos_check(const struct paxos *r)
{
	check_slots(r);
	check_disk(r);
	check_members(r);
	for (uint32_t i = 0; i < r->peer_count; i++)
		check_peer(r, &r->peers[i]);
	switch (r->role) {
	case PAXOS_FOLLOWER:
		assert(r->leader != r->config.self);
		assert(r->transfer_to == 0);
		break;
	case PAXOS_ASKING:
		assert(r->leader == 0);
		assert(r->ballot > r->promised);
		break;
	case PAXOS_PREPARING:
		assert(r->leader == 0);
		assert(r->ballot == r->promised);
		break;
	case PAXOS_LEADER:
		check_leader(r);
		break;
	}
}
