/*
 * Answers membership queries, maintains the peer table, and counts quorums for Zab.
 *
 * zab.h explains which configuration is in effect and why single-voter changes are safe.
 */
#include "core/consensus/zab/zab.h"

#include <string.h>

#include "base/assert.h"

#include "base/banned.h"

bool zab_is_voter(const struct zab *z, uint64_t id)
{
	assert(id != 0);
	return core_role_of(&z->members.now, id) == CORE_VOTER;
}

bool zab_is_member(const struct zab *z, uint64_t id)
{
	assert(id != 0);
	return core_role_of(&z->members.now, id) != CORE_NOT_A_MEMBER;
}

/* A member that has lost entries must not lead, because it could not replicate them. */
bool zab_may_lead(const struct zab *z)
{
	struct zab_vote end = { .epoch = log_last_epoch(&z->log), .index = z->log.last };

	assert(z->is_started);
	if (zab_is_newer(&z->claim, &end) || z->snapshots.install_index != 0 ||
	    z->seen >= UINT32_MAX)
		return false;
	return log_members_may_lead(&z->members, z->config.self, z->commit);
}

bool zab_has_quorum(const struct zab *z, zab_quorum_fn *predicate, uint64_t arg)
{
	uint32_t yes = zab_is_voter(z, z->config.self) && predicate(z, NULL, arg);

	assert(predicate != NULL);
	for (uint32_t i = 0; i < ZAB_PEERS_MAX; i++)
		if (z->peers[i].id != 0 && zab_is_voter(z, z->peers[i].id))
			yes += predicate(z, &z->peers[i], arg);
	assert(yes <= core_voters(&z->members.now));
	return yes >= core_majority(&z->members.now);
}

struct zab_peer *zab_peer(struct zab *z, uint64_t id)
{
	for (uint32_t i = 0; i < ZAB_PEERS_MAX; i++)
		if (z->peers[i].id == id && id != 0)
			return &z->peers[i];
	return NULL;
}

struct zab_peer *zab_peer_make(struct zab *z, uint64_t id)
{
	struct zab_peer *peer = zab_peer(z, id);

	assert(id != 0);
	assert(id != z->config.self);
	for (uint32_t i = 0; peer == NULL && i < ZAB_PEERS_MAX; i++) {
		struct zab_peer *p = &z->peers[i];

		/* Take an unused entry, or reuse the entry of a disconnected non-member. */
		if (p->id == 0 || (!p->is_up && !zab_is_member(z, p->id))) {
			memset(p, 0, sizeof(*p));
			p->id = id;
			peer = p;
		}
	}
	return peer;
}

static void make_peers(struct zab *z)
{
	for (uint32_t i = 0; i < z->members.now.count; i++)
		if (z->members.now.all[i].id != z->config.self) {
			struct zab_peer *peer = zab_peer_make(z, z->members.now.all[i].id);

			assert(peer != NULL);
		}
}

void zab_members_appended(struct zab *z, const struct core_entry *entry)
{
	assert(entry->blob != NULL);
	assert(entry->index > z->members.index);
	log_members_append(&z->members, entry);
	make_peers(z);
}

void zab_members_truncated(struct zab *z, uint64_t index)
{
	assert(index > z->log.base_index);
	log_members_truncate(&z->members, index);
	make_peers(z);
}

void zab_members_restored(struct zab *z, uint64_t index, const struct core_members *members)
{
	assert(index <= z->log.last);
	log_members_restore(&z->members, index, members, z->log.last);
	make_peers(z);
}
