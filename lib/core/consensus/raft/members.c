/*
 * Answers membership queries, maintains the peer table, and counts quorums for Raft.
 */
#include "core/consensus/raft/raft.h"

#include <string.h>

#include "base/assert.h"

#include "base/banned.h"

bool raft_is_voter(const struct raft *r, uint64_t id)
{
	assert(r->members.now.count > 0);
	return core_role_of(&r->members.now, id) == CORE_VOTER;
}

bool raft_may_lead(const struct raft *r)
{
	assert(r->members.before_index <= r->members.index);
	return log_members_may_lead(&r->members, r->config.self, r->commit);
}

bool raft_is_member(const struct raft *r, uint64_t id)
{
	assert(r->members.now.count > 0);
	return core_role_of(&r->members.now, id) != CORE_NOT_A_MEMBER;
}

struct raft_peer *raft_peer(struct raft *r, uint64_t id)
{
	for (uint32_t i = 0; i < RAFT_PEERS_MAX; i++)
		if (r->peers[i].id == id && id != 0)
			return &r->peers[i];
	return NULL;
}

struct raft_peer *raft_peer_make(struct raft *r, uint64_t id)
{
	struct raft_peer *peer = raft_peer(r, id);

	assert(id != 0);
	assert(id != r->config.self);
	for (uint32_t i = 0; peer == NULL && i < RAFT_PEERS_MAX; i++) {
		struct raft_peer *p = &r->peers[i];

		/* Take an unused entry, or reuse the entry of a disconnected non-member. */
		if (p->id == 0 || (!p->is_up && !raft_is_member(r, p->id))) {
			memset(p, 0, sizeof(*p));
			p->id = id;
			core_progress_reset(&p->progress, r->log.last + 1, 0,
					    r->config.inflight_max);
			peer = p;
		}
	}
	return peer;
}

static void make_peers(struct raft *r)
{
	assert(r->members.now.count > 0);
	for (uint32_t i = 0; i < r->members.now.count; i++)
		if (r->members.now.all[i].id != r->config.self) {
			struct raft_peer *peer = raft_peer_make(r, r->members.now.all[i].id);

			assert(peer != NULL);
		}
}

void raft_members_appended(struct raft *r, const struct core_entry *entry)
{
	assert(entry->index > r->log.base_index);
	assert(entry->index <= r->log.last);
	log_members_append(&r->members, entry);
	make_peers(r);
}

void raft_members_truncated(struct raft *r, uint64_t index)
{
	log_members_truncate(&r->members, index);
	make_peers(r);
	assert(r->members.index < index);
	assert(r->members.before_index <= r->members.index);
}

void raft_members_restored(struct raft *r, uint64_t index, const struct core_members *members)
{
	assert(index <= r->log.last);
	log_members_restore(&r->members, index, members, r->log.last);
	make_peers(r);
	assert(r->members.before_index <= r->members.index);
}

/*
 * Return true if predicate holds for a majority of the voters. It is called with each voter's entry
 * in the peer table, or with NULL for this member, which has no entry.
 */
bool raft_has_quorum(const struct raft *r, raft_quorum_fn *predicate, uint64_t arg)
{
	uint32_t count = 0;

	assert(predicate != NULL);
	assert(r->members.now.count > 0);
	for (uint32_t i = 0; i < r->members.now.count; i++) {
		uint64_t id = r->members.now.all[i].id;

		if (r->members.now.all[i].role != CORE_VOTER)
			continue;
		if (id == r->config.self) {
			count += predicate(r, NULL, arg) ? 1 : 0;
			continue;
		}
		for (uint32_t p = 0; p < RAFT_PEERS_MAX; p++)
			if (r->peers[p].id == id)
				count += predicate(r, &r->peers[p], arg) ? 1 : 0;
	}
	return count >= core_majority(&r->members.now);
}

static bool has_confirmed(const struct raft *r, const struct raft_peer *peer, uint64_t round)
{
	(void)r; /* a NULL peer is this member, which always counts */
	return peer == NULL || peer->round_acked >= round;
}

bool raft_has_confirmed(const void *core, uint64_t round)
{
	const struct raft *r = core;

	assert(r->role == RAFT_LEADER);
	assert(round <= r->reads.sent);
	return raft_has_quorum(r, has_confirmed, round);
}
