/*
 * Serves client requests on the Zab leader: proposals, reads and leadership transfers.
 *
 * ZooKeeper serves reads locally and may return stale data. Here, reads are linearizable. Before
 * the leader serves a read, it exchanges PING and PONG messages with a quorum, which confirms that
 * no quorum had promised a later epoch when the read began (as in ReadIndex, Ongaro's thesis, 6.4).
 */
#include "core/consensus/zab/zab.h"

#include "base/assert.h"
#include "core/consensus/effects.h"

#include "base/banned.h"

void zab_append_own(struct zab *z, enum core_kind kind, const struct core_blob *blob)
{
	struct core_entry entry = {
		.index = z->log.last + 1, .epoch = z->promised, .kind = kind, .blob = blob
	};

	assert(zab_is_replicating(z));
	assert(entry.index - z->start <= UINT32_MAX); /* the zxid counter has 32 bits */
	log_append(&z->log, &entry);
	if (kind == CORE_CONFIG)
		zab_members_appended(z, &entry);
}

static void emit_outcome(const struct zab *z, const struct core_event *event, struct core_out *out,
			 enum core_outcome outcome)
{
	assert(outcome != CORE_ACCEPTED || z->role == ZAB_BROADCAST);
	assert(outcome != CORE_ACCEPTED || event->type == CORE_PROPOSE);
	effects_outcome(out, event, outcome, zab_known_leader(z), z->promised, z->log.last);
}

static enum core_outcome check_proposal(const struct zab *z, const struct core_event *event)
{
	assert(event->type == CORE_PROPOSE);
	assert(z->applied <= z->commit);
	if (z->role != ZAB_BROADCAST)
		return CORE_NOT_LEADER;
	if (z->transfer_to != 0)
		return CORE_FULL; /* the target of a leadership transfer must catch up */
	if (z->log.last - z->commit >= z->config.pending_max ||
	    z->commit - z->applied >= z->config.pending_max)
		return CORE_FULL; /* too many entries are not yet committed, or not yet applied */
	return log_members_check(&z->members, event, z->commit);
}

void zab_propose(struct zab *z, const struct core_event *event, struct core_out *out)
{
	enum core_outcome outcome = check_proposal(z, event);

	if (outcome == CORE_ACCEPTED)
		zab_append_own(z, event->kind, event->blob);
	assert(z->log.last >= z->commit);
	emit_outcome(z, event, out, outcome);
	/* The zxid counter is exhausted, so start a new epoch. */
	if (z->role == ZAB_BROADCAST && z->log.last - z->start == UINT32_MAX)
		zab_leave(z, z->config.self);
}

static bool has_round(const struct zab *z, const struct zab_peer *peer, uint64_t round)
{
	assert(round <= z->reads.sent);
	/* A NULL peer is this member, which always counts. */
	return peer == NULL || (peer->phase >= ZAB_ASKED && peer->round_acked >= round);
}

bool zab_has_confirmed(const void *core, uint64_t round)
{
	const struct zab *z = core;

	assert(zab_is_leading(z));
	return zab_has_quorum(z, has_round, round);
}

void zab_confirm_reads(struct zab *z)
{
	/* Expire the heartbeat timer, so that this step sends the PING. */
	if (z->role == ZAB_BROADCAST &&
	    reads_next_round(&z->reads, zab_has_confirmed(z, z->reads.sent)))
		z->heartbeat_deadline_ms = z->now_ms;
}

void zab_read(struct zab *z, const struct core_event *event, struct core_out *out)
{
	assert(event->type == CORE_READ);
	/* NEWLEADER is committed, so z->commit covers everything that earlier leaders committed. */
	assert(z->role != ZAB_BROADCAST || z->commit >= z->start);
	if (z->role != ZAB_BROADCAST)
		emit_outcome(z, event, out, CORE_NOT_LEADER);
	else if (!reads_add(&z->reads, event->cookie, z->commit))
		emit_outcome(z, event, out, CORE_FULL);
	else
		zab_confirm_reads(z);
}

void zab_transfer(struct zab *z, uint64_t target)
{
	const struct zab_peer *peer = zab_peer(z, target);

	if (z->role != ZAB_BROADCAST || peer == NULL || !zab_is_voter(z, target))
		return;
	assert(target != z->config.self);
	assert(z->commit >= z->start);
	z->transfer_to = target;
	z->transfer_deadline_ms = z->now_ms + z->config.election_ms;
	if (peer->phase == ZAB_STREAMING && peer->progress.match == z->log.last)
		zab_leave(z, target);
}
