/*
 * Asserts the invariants of the Raft core, which must hold after it has processed any event.
 *
 * raft_check asserts the cheap invariants after every step in every build, because a core that has
 * violated one must not send another message. raft_check_invariants adds the checks that scan the
 * log, and those that decide whether a member may start after it has replayed its records.
 */
#include "core/consensus/raft/raft.h"

#include "base/assert.h"

#include "base/banned.h"

static void check_log(const struct raft *r)
{
	assert(r->log.base_index < r->log.first);
	assert(r->log.first <= r->log.last + 1);
	assert(r->log.last - r->log.base_index >= r->log.last + 1 - r->log.first);
	assert(log_last_epoch(&r->log) <= r->term);
	assert(r->commit_emitted <= r->commit);
	assert(r->applied <= r->commit);
	assert(r->commit <= r->log.last);
	assert(r->log.base_index <= r->commit);
	assert(r->log.damaged > r->log.base_index);
	assert(r->commit_emitted < r->log.damaged);
}

static void check_disk(const struct raft *r)
{
	assert(r->log.durable <= r->log.last);
	assert(r->log.unsaved <= r->log.last + 1);
	assert(r->persisted_seq <= r->seq);
	assert(r->state_seq <= r->seq);
}

static void check_members(const struct raft *r)
{
	assert(r->members.now.count > 0);
	assert(r->members.now.count <= CORE_MEMBERS_MAX);
	assert(r->members.before_index <= r->members.index);
	assert(r->members.index <= r->log.last);
}

static void check_leader(const struct raft *r)
{
	assert(r->leader == r->config.self);
	assert(r->vote == r->config.self);
	assert(r->log.damaged == UINT64_MAX);
	assert(r->snapshots.install_index == 0);
	assert(r->term_start <= r->log.last);
	assert(r->reads.sent <= r->reads.wanted);
	assert(r->reads.count <= r->config.pending_max);
	assert(r->transfer_to != r->config.self);
}

void raft_check(const struct raft *r)
{
	check_log(r);
	check_disk(r);
	check_members(r);
	switch (r->role) {
	case RAFT_LEADER:
		check_leader(r);
		break;
	case RAFT_CANDIDATE:
		assert(r->vote == r->config.self);
		assert(r->leader == 0);
		break;
	case RAFT_PRECANDIDATE:
		assert(r->leader == 0);
		break;
	case RAFT_FOLLOWER:
		assert(r->leader != r->config.self);
		assert(r->transfer_to == 0);
		break;
	}
}

const char *raft_check_invariants(const void *self)
{
	const struct raft *r = self;
	const char *why = log_check_invariants(&r->log);
	uint64_t epoch = log_last_epoch(&r->log);

	/* A snapshot may be ahead of the stored term (see raft_replayed), but an entry may not. */
	if (epoch > r->term && epoch > r->log.base_epoch)
		return "raft: an entry's term exceeds the stored current term";
	for (uint32_t i = 0; why == NULL && r->role == RAFT_LEADER && i < RAFT_PEERS_MAX; i++)
		if (raft_is_member(r, r->peers[i].id))
			why = core_progress_check_invariants(&r->peers[i].progress, r->log.last);
	return why;
}
