/*
 * Asserts the invariants of the Zab core, which must hold after it has processed any event.
 *
 * zab_check asserts the cheap invariants after every step in every build, because a core that has
 * violated one must not send another message. zab_check_invariants adds the checks that scan the
 * log, and those that decide whether a member may start after it has replayed its records.
 */
#include "core/consensus/zab/zab.h"

#include "base/assert.h"

#include "base/banned.h"

static void check_history(const struct zab *z)
{
	assert(z->log.base_index < z->log.first);
	assert(z->log.first <= z->log.last + 1);
	assert(z->log.damaged == UINT64_MAX); /* the history stops before any damaged entry */
	assert(log_last_epoch(&z->log) <= z->promised);
	assert(z->promised <= z->seen);
	assert(z->log.base_index <= z->commit);
	assert(z->commit <= z->log.last);
	assert(z->commit_emitted <= z->commit);
	assert(z->applied <= z->commit);
}

static void check_disk(const struct zab *z)
{
	assert(z->log.unsaved <= z->log.last + 1);
	assert(z->log.durable < z->log.unsaved);
	assert(z->state_seq <= z->seq);
	assert(z->snapshots.install_index == 0 || z->snapshots.install_index > z->commit_emitted);
}

static void check_members(const struct zab *z)
{
	assert(z->members.now.count > 0);
	assert(z->members.now.count <= CORE_MEMBERS_MAX);
	assert(z->members.before_index <= z->members.index);
	assert(z->members.index <= z->log.last);
}

static void check_leader(const struct zab *z)
{
	assert(z->leader == z->config.self);
	assert(z->snapshots.install_index == 0);
	assert(z->transfer_to != z->config.self);
	assert(z->reads.sent <= z->reads.wanted);
	assert(z->reads.count <= z->config.pending_max);
	if (!zab_is_replicating(z))
		return;
	assert(z->start <= z->log.last);
	assert(log_last_epoch(&z->log) == z->promised);
	/* Committing NEWLEADER commits the initial history and starts the broadcast phase. */
	assert((z->commit >= z->start) == (z->role == ZAB_BROADCAST));
}

void zab_check(const struct zab *z)
{
	check_history(z);
	check_disk(z);
	check_members(z);
	if (zab_is_leading(z)) {
		assert(!z->is_uptodate);
		check_leader(z);
		return;
	}
	assert(z->transfer_to == 0);
	assert((z->role == ZAB_FOLLOWING) == (z->leader != 0));
	assert(z->leader != z->config.self);
	assert(!z->is_uptodate || z->role == ZAB_FOLLOWING);
}

const char *zab_check_invariants(const void *self)
{
	const struct zab *z = self;
	const char *why = log_check_invariants(&z->log);

	if (log_last_epoch(&z->log) > z->promised)
		return "zab: an entry's epoch exceeds the promised epoch";
	for (uint32_t i = 0; why == NULL && zab_is_replicating(z) && i < ZAB_PEERS_MAX; i++)
		if (z->peers[i].phase == ZAB_STREAMING)
			why = core_progress_check_invariants(&z->peers[i].progress, z->log.last);
	return why;
}
