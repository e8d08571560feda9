/*
 * Tracks the configuration (member list) and the table of peers for Multi-Paxos, and validates and
 * counts quorums.
 *
 * A new configuration is proposed in a slot (log position), and takes effect when it is known to be
 * chosen. Later slots may already have been proposed under the old configuration, so the leader
 * announces the choice only after all such slots are chosen too (leader.c). A single configuration
 * therefore governs all unchosen slots. Compare Paxos Made Simple, 3: "the set of servers that
 * executes instance i + alpha is given by the state after instance i".
 *
 * The quorums of a configuration must intersect each other and the quorums of the previous
 * configuration. A leader elected under either configuration then finds every value chosen under
 * the other.
 */
#include "core/consensus/paxos/paxos.h"

#include <string.h>

#include "base/assert.h"

#include "base/banned.h"

struct quorums {
	uint32_t voters, elect, commit;
};

static struct quorums quorums_of(const struct core_config *config,
				 const struct core_members *members)
{
	struct quorums q = { .voters = core_voters(members) };

	q.elect = config->quorum_elect != 0 ? config->quorum_elect : q.voters / 2 + 1;
	q.commit = config->quorum_commit != 0 ? config->quorum_commit : q.voters / 2 + 1;
	assert(q.elect > 0);
	assert(q.commit > 0);
	return q;
}

/* Return true if no two members share a tag. Tags, the low digits of IDs, make ballots unique. */
static bool has_unique_tags(const struct core_members *a, const struct core_members *b)
{
	for (uint32_t i = 0; i < a->count; i++)
		for (uint32_t j = 0; j < b->count; j++)
			if (a->all[i].id != b->all[j].id &&
			    paxos_tag(a->all[i].id) == paxos_tag(b->all[j].id))
				return false;
	return true;
}

/* Every phase 1 quorum must intersect every phase 2 quorum (flexible, 3). */
bool paxos_quorums_are_valid(const struct core_config *config, const struct core_members *members)
{
	struct quorums q = quorums_of(config, members);

	return q.voters > 0 && q.elect <= q.voters && q.commit <= q.voters &&
	       q.elect + q.commit > q.voters && has_unique_tags(members, members);
}

/* Return true if the configuration `next` may replace the current one. */
bool paxos_may_follow(const struct paxos *paxos, const struct core_members *next)
{
	struct quorums before = quorums_of(&paxos->config, &paxos->members);
	struct quorums after = quorums_of(&paxos->config, next);
	uint32_t all_voters = after.voters;

	assert(next->count > 0);
	assert(paxos->role == PAXOS_LEADER);
	/* Count the members that vote in either configuration. */
	for (uint32_t i = 0; i < paxos->members.count; i++)
		all_voters += paxos->members.all[i].role == CORE_VOTER &&
			      core_role_of(next, paxos->members.all[i].id) != CORE_VOTER;
	/*
	 * No two members may share a tag, the part of an ID that makes ballots unique. Each quorum
	 * for elections must also intersect each quorum for commits of the other configuration,
	 * which holds if together they exceed all voters.
	 */
	return paxos_quorums_are_valid(&paxos->config, next) &&
	       has_unique_tags(&paxos->members, next) && before.elect + after.commit > all_voters &&
	       after.elect + before.commit > all_voters;
}

struct paxos_peer *paxos_peer(struct paxos *paxos, uint64_t id)
{
	assert(paxos->peer_count <= PAXOS_PEERS_MAX);
	for (uint32_t i = 0; i < paxos->peer_count; i++)
		if (paxos->peers[i].id == id)
			return &paxos->peers[i];
	return NULL;
}

uint32_t paxos_bit(const struct paxos *paxos, const struct paxos_peer *peer)
{
	assert(peer < paxos->peers + PAXOS_PEERS_MAX);
	assert(peer >= paxos->peers);
	return 1u << (peer - paxos->peers);
}

/* Clear a peer's table entry, so that its acks and promise do not count for the next occupant. */
static void forget(struct paxos *paxos, struct paxos_peer *peer)
{
	uint32_t bit = paxos_bit(paxos, peer);

	assert(peer->role == CORE_NOT_A_MEMBER);
	assert(!peer->is_up);
	for (uint32_t i = 0; i < paxos->config.window; i++)
		paxos->ring[i].acks &= ~bit;
	paxos->promises &= ~bit;
	memset(peer, 0, sizeof(*peer));
}

struct paxos_peer *paxos_peer_make(struct paxos *paxos, uint64_t id)
{
	struct paxos_peer *peer = paxos_peer(paxos, id);

	assert(id != 0);
	assert(id != paxos->config.self);
	for (uint32_t i = 0; peer == NULL && i < PAXOS_PEERS_MAX; i++) {
		struct paxos_peer *p = &paxos->peers[i];

		/* Take an unused entry, or reuse the entry of a disconnected non-member. */
		if (p->id == 0 || (!p->is_up && p->role == CORE_NOT_A_MEMBER)) {
			if (p->id != 0)
				forget(paxos, p);
			p->id = id;
			peer = p;
			if (i >= paxos->peer_count)
				paxos->peer_count = i + 1;
		}
	}
	return peer;
}

void paxos_set_members(struct paxos *paxos, const struct core_members *members)
{
	struct quorums q = quorums_of(&paxos->config, members);

	assert(members->count > 0);
	paxos->members = *members;
	paxos->quorum_elect = q.elect;
	paxos->quorum_commit = q.commit;
	/* Rebuild the bit set of the voters, starting with this member. */
	paxos->voters =
		core_role_of(members, paxos->config.self) == CORE_VOTER ? PAXOS_SELF_BIT : 0;
	/* A removed member keeps its entry in the table of peers, but loses its role. */
	for (uint32_t i = 0; i < paxos->peer_count; i++)
		if (core_role_of(members, paxos->peers[i].id) == CORE_NOT_A_MEMBER)
			paxos->peers[i].role = CORE_NOT_A_MEMBER;
	for (uint32_t i = 0; i < members->count; i++) {
		const struct core_member *member = &members->all[i];
		struct paxos_peer *peer;

		if (member->id == paxos->config.self)
			continue;
		peer = paxos_peer_make(paxos, member->id);
		assert(peer != NULL);
		if (member->role == CORE_VOTER) {
			paxos->voters |= paxos_bit(paxos, peer);
			/* A candidate must also request a promise from a new voter. */
			peer->owes_request = peer->owes_request || peer->role != CORE_VOTER;
		}
		peer->role = member->role;
	}
	assert(paxos_count(paxos->voters) == q.voters);
}

/* Population count from Hacker's Delight, 5-1. */
uint32_t paxos_count(uint32_t peers)
{
	peers -= peers >> 1 & 0x55555555;
	peers = (peers & 0x33333333) + (peers >> 2 & 0x33333333);
	return ((peers + (peers >> 4)) & 0x0f0f0f0f) * 0x01010101 >> 24;
}
