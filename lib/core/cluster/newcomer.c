/*
 * Counts the peers that confirm that a member with an empty data directory is new, and is not an
 * old member that has lost its data.
 *
 * With n voters, ceil(n/2) confirmations are needed. An old member's votes mattered only as part of
 * a majority, and the other members of that majority remember the old member. They are at least
 * floor(n/2) of its n - 1 peers, so any ceil(n/2) peers include one of them. A confirming peer that
 * has lost its own directory counts as one of the failures that the cluster tolerates.
 */
#include "core/cluster/newcomer.h"

#include <stdio.h>

#include "base/assert.h"

#include "base/banned.h"

static uint32_t needed(const struct newcomer *newcomer)
{
	uint32_t voters = cluster_members_count(newcomer->first, CORE_VOTER);

	return voters - voters / 2;
}

struct newcomer newcomer_begin(const struct cluster_members *first, uint64_t self, bool is_known)
{
	const struct cluster_member *me = cluster_members_find(first, self);

	if (is_known || first->count < 2 || me == NULL || me->role != CORE_VOTER)
		return (struct newcomer){ .first = NULL };
	return (struct newcomer){ .first = first, .self = self };
}

static bool has_answered(const struct newcomer *newcomer, uint64_t peer)
{
	for (uint32_t i = 0; i < newcomer->count; i++)
		if (newcomer->by[i] == peer)
			return true;
	return false;
}

bool newcomer_confirm(struct newcomer *newcomer, uint64_t peer)
{
	if (newcomer->first == NULL || has_answered(newcomer, peer) ||
	    cluster_members_find(newcomer->first, peer) == NULL)
		return false;
	assert(newcomer->count < CORE_MEMBERS_MAX);
	newcomer->by[newcomer->count++] = peer;
	if (newcomer->count < needed(newcomer))
		return false;
	newcomer->first = NULL;
	return true;
}

uint32_t newcomer_missing(const struct newcomer *newcomer, char names[static NEWCOMER_TEXT_BYTES])
{
	size_t used = 0;

	names[0] = '\0';
	for (uint32_t i = 0; newcomer->first != NULL && i < newcomer->first->count; i++) {
		const struct cluster_member *m = &newcomer->first->all[i];

		if (m->id != newcomer->self && !has_answered(newcomer, m->id) &&
		    used < NEWCOMER_TEXT_BYTES)
			used += (size_t)snprintf(names + used, NEWCOMER_TEXT_BYTES - used, "%s%s",
						 used == 0 ? "" : ",", m->name);
	}
	return newcomer->first == NULL ? 0 : needed(newcomer) - newcomer->count;
}
