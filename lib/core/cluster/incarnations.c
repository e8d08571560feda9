/*
 * Detects that a member's data directory was lost or rolled back to an old copy. Each member
 * records the incarnation (random ID) and the generation (version counter) of every peer's
 * directory.
 *
 * Invariant: if member A has recorded generation g for member B, then the counter that B's current
 * directory keeps for A (own_generation) is at least g. A lower counter proves a rollback.
 */
#include "core/cluster/incarnations.h"

#include <string.h>

#include "base/assert.h"

#include "base/banned.h"

/* Return the index of a peer's record, or known->count if there is none. */
static uint32_t index_of(const struct incarnations *known, uint64_t peer)
{
	uint32_t i = 0;

	while (i < known->count && known->all[i].peer != peer)
		i++;
	return i;
}

const struct incarnation_record *incarnations_find(const struct incarnations *known, uint64_t peer)
{
	uint32_t i = index_of(known, peer);

	return i < known->count ? &known->all[i] : NULL;
}

/* Drop the oldest record of a former member. Return the highest own generation before that. */
static uint64_t make_room(struct incarnations *known, const struct cluster_members *members)
{
	uint64_t highest = 0;
	uint32_t at = 0;

	for (uint32_t i = 0; i < known->count; i++)
		if (known->all[i].own_generation > highest)
			highest = known->all[i].own_generation;
	while (cluster_members_find(members, known->all[at].peer) != NULL)
		at++;
	assert(at < known->count); /* members are fewer than records */
	known->count--;
	memmove(&known->all[at], &known->all[at + 1], (known->count - at) * sizeof(known->all[0]));
	return highest;
}

bool incarnations_put(struct incarnations *known, const struct cluster_members *members,
		      uint64_t peer, uint64_t incarnation)
{
	struct incarnation_record record = { .peer = peer, .incarnation = incarnation };

	if (incarnations_find(known, peer) != NULL)
		return false;
	/* The peer may be one that was dropped earlier, and that still has its evidence. */
	if (known->count == INCARNATIONS_MAX)
		record.own_generation = make_room(known, members);
	known->all[known->count++] = record;
	return true;
}

void incarnations_advance(struct incarnations *known, uint64_t peer)
{
	uint32_t i = index_of(known, peer);

	if (i < known->count)
		known->all[i].own_generation++;
}

bool incarnations_observe(struct incarnations *known, uint64_t peer, uint64_t generation)
{
	uint32_t i = index_of(known, peer);

	if (i == known->count || generation <= known->all[i].generation)
		return false;
	known->all[i].generation = generation;
	return true;
}

enum incarnation_verdict incarnations_check(const struct incarnations *known,
					    uint64_t own_incarnation,
					    struct incarnation_evidence evidence)
{
	const struct incarnation_record *record = incarnations_find(known, evidence.peer);
	uint64_t own_generation = record == NULL ? 0 : record->own_generation;

	if (evidence.incarnation != own_incarnation)
		return INCARNATION_LOST;
	return evidence.generation > own_generation ? INCARNATION_ROLLED_BACK : INCARNATION_CURRENT;
}
