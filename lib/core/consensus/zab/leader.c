/*
 * Implements the leader's side of Zab: it establishes a new epoch (discovery), brings the
 * followers' logs up to date (synchronization), and commits entries (Zab paper, algorithms 1 to 3).
 *
 * The leader has a role, and each of its followers has a phase. In ascending order, these are:
 *
 * - roles: ZAB_DISCOVERY (waits for a quorum to join), ZAB_PROMISE (has proposed an epoch, and
 *   waits for promises), ZAB_SYNC (waits for a quorum to acknowledge NEWLEADER) and ZAB_BROADCAST
 *   (accepts proposals);
 * - phases: ZAB_ABSENT, ZAB_JOINED (has asked to follow), ZAB_ASKED (must report a position in its
 *   log), ZAB_MATCHING, ZAB_BEHIND (needs a snapshot) and ZAB_STREAMING (receives entries).
 *
 * z->promised is this member's epoch, and head->promised is that of a message's sender.
 */
#include "core/consensus/zab/zab.h"

#include "base/assert.h"

#include "base/banned.h"

static const struct core_blob empty_blob = { .data = (const uint8_t *)"", .size = 0 };

static void owe_all(struct zab *z, enum zab_phase least, struct zab_head head)
{
	assert(zab_is_leading(z));
	assert(least > ZAB_ABSENT);
	for (uint32_t i = 0; i < ZAB_PEERS_MAX; i++)
		if (z->peers[i].phase >= least && z->peers[i].is_up) {
			head.sync = z->peers[i].sync;
			zab_queue_message(z, &z->peers[i], head);
		}
}

static bool has_joined(const struct zab *z, const struct zab_peer *peer, uint64_t arg)
{
	assert(z->role == ZAB_DISCOVERY);
	(void)arg;
	/* A NULL peer is this member, which always counts. */
	return peer == NULL || peer->phase >= ZAB_JOINED;
}

static bool has_promised(const struct zab *z, const struct zab_peer *peer, uint64_t arg)
{
	assert(z->role == ZAB_PROMISE);
	(void)arg;
	/* The leader's own promise counts, because no message is sent before it is durable. */
	return peer == NULL || peer->has_promised;
}

/*
 * Start synchronization once a quorum has promised. That quorum rejects older leaders and has no
 * more recent history, so this history becomes the epoch's initial history. NEWLEADER marks its end
 * (paper, step l.2.1).
 */
static void close_history(struct zab *z)
{
	if (z->role != ZAB_PROMISE || !zab_has_quorum(z, has_promised, 0))
		return;
	assert(log_last_epoch(&z->log) < z->promised);
	z->role = ZAB_SYNC;
	z->start = z->log.last + 1;
	zab_append_own(z, CORE_NOOP, &empty_blob);
	assert(z->log.last == z->start);
	for (uint32_t i = 0; i < ZAB_PEERS_MAX; i++)
		if (z->peers[i].phase == ZAB_MATCHING)
			zab_match(z, &z->peers[i]);
}

static void send_epoch(struct zab *z, struct zab_peer *p)
{
	struct zab_vote end = { .epoch = log_last_epoch(&z->log), .index = z->log.last };

	assert(z->role >= ZAB_PROMISE);
	assert(p->is_up);
	p->phase = ZAB_ASKED;
	p->end = (struct zab_vote){ .id = 0 };
	zab_queue_message(z, p,
			  (struct zab_head){ .type = ZAB_LEADERINFO,
					     .sync = p->sync,
					     .index = end.index,
					     .epoch = end.epoch });
}

/* Once a quorum has joined, choose an epoch above any that it has promised (paper, step l.1.1). */
static void choose_epoch(struct zab *z)
{
	if (z->role != ZAB_DISCOVERY || !zab_has_quorum(z, has_joined, 0))
		return;
	assert(z->seen >= z->promised);
	z->promised = ++z->seen;
	assert(z->promised > log_last_epoch(&z->log));
	z->owes_state = true;
	z->role = ZAB_PROMISE;
	for (uint32_t i = 0; i < ZAB_PEERS_MAX; i++)
		if (z->peers[i].phase == ZAB_JOINED && zab_is_member(z, z->peers[i].id))
			send_epoch(z, &z->peers[i]);
	close_history(z);
}

void zab_lead(struct zab *z)
{
	assert(zab_may_lead(z));
	assert(z->is_started);
	reads_refuse(&z->reads);
	z->role = ZAB_DISCOVERY;
	z->is_uptodate = false;
	z->leader = z->config.self;
	/* Vote for this member. The vote is sent below, and announces that it leads. */
	z->vote = zab_end(z);
	z->vote.id = z->leader;
	z->transfer_to = 0;
	reads_lead(&z->reads);
	for (uint32_t i = 0; i < ZAB_PEERS_MAX; i++) {
		struct zab_peer *p = &z->peers[i];

		/* Forget any progress under an earlier epoch, but keep a request to join. */
		if (p->phase > ZAB_JOINED)
			p->phase = ZAB_ABSENT;
		p->has_promised = p->is_uptodate = false;
		p->round_acked = 0;
		p->progress.heard_ms = z->now_ms;
		if (p->is_up)
			zab_send_vote(z, p);
	}
	/* Set the deadlines for the next heartbeat, for the quorum check, and for discovery. */
	z->heartbeat_deadline_ms = z->now_ms + z->config.heartbeat_ms;
	z->quorum_deadline_ms = z->now_ms + z->config.election_ms;
	z->deadline_ms = z->now_ms + 2 * z->config.election_ms;
	choose_epoch(z); /* a quorum may have joined already */
}

void zab_leave(struct zab *z, uint64_t successor)
{
	assert(zab_is_leading(z));
	assert(successor != 0);
	owe_all(z, ZAB_ASKED, (struct zab_head){ .type = ZAB_LEAVE, .id = successor });
	if (successor != z->config.self)
		zab_follow(z, successor);
	else if (zab_may_lead(z))
		zab_lead(z);
	else
		zab_start_election(z);
}

/*
 * Record that a peer wants to follow this member. During discovery it counts toward the quorum.
 * After that, it is sent the epoch that was already chosen.
 */
static void on_followerinfo(struct zab *z, struct zab_peer *from, const struct zab_head *head)
{
	assert(from->is_up);
	assert(head->promised <= z->seen);
	/* A follower may rejoin within a session, which invalidates the messages in flight. */
	from->phase = ZAB_JOINED;
	from->sync = head->sync;
	from->is_uptodate = false;
	from->load_index = 0;
	if (z->role == ZAB_DISCOVERY)
		choose_epoch(z);
	else if (z->role > ZAB_DISCOVERY && zab_is_member(z, from->id)) {
		/*
		 * If the follower has promised a later epoch to a failed leader, start over with a
		 * higher epoch, as this member's own successor.
		 */
		if (head->promised > z->promised)
			zab_leave(z, z->config.self);
		else
			send_epoch(z, from);
	}
}

static bool epoch_at(const struct zab *z, uint64_t index, uint64_t *epoch_out)
{
	assert(index >= z->log.base_index);
	assert(index <= z->log.last);
	if (log_epoch(&z->log, index, epoch_out))
		return true;
	for (uint32_t i = 0; z->loaded_for != 0 && i < z->loaded_count; i++)
		if (z->loaded[i].index == index) {
			*epoch_out = z->loaded[i].epoch;
			return true;
		}
	return false;
}

/*
 * Send UPTODATE once the follower has NEWLEADER, and COMMIT after that. Both carry the current
 * commit index, not the index at the time the entry was sent (Medeiros, 4.1).
 */
static void send_commit(struct zab *z, struct zab_peer *p)
{
	if (z->role != ZAB_BROADCAST || p->phase != ZAB_STREAMING || p->progress.match < z->start)
		return;
	assert(z->commit >= z->start);
	assert(p->progress.match <= z->log.last);
	zab_queue_message(z, p,
			  (struct zab_head){ .type = p->is_uptodate ? ZAB_COMMIT : ZAB_UPTODATE,
					     .sync = p->sync,
					     .commit = z->commit });
	p->is_uptodate = true;
}

/*
 * Search backward from `position` for the point where a follower's log (history) matches this one,
 * and set the follower's phase accordingly. Two histories with the same epoch at the same index are
 * identical up to that index.
 *
 * p->end is the position that the follower has reported. p->is_end says that its history ends
 * there.
 */
void zab_match_from(struct zab *z, struct zab_peer *p, uint64_t position)
{
	uint64_t epoch;

	assert(zab_is_replicating(z));
	assert(p->end.id == p->id);
	p->phase = ZAB_MATCHING;
	p->load_index = 0;
	/* Search backward for the last entry whose epoch is not above the reported one. */
	for (;; position--) {
		if (position < z->log.base_index) {
			zab_mark_behind(p, position); /* trimmed: the follower needs a snapshot */
			return;
		}
		if (!epoch_at(z, position, &epoch)) {
			p->load_index = position; /* continue once it is read from disk */
			return;
		}
		if (epoch <= p->end.epoch)
			break;
	}
	if (p->is_end && position == p->end.index && epoch == p->end.epoch) {
		/* The follower's history ends here, so is a prefix of this one. Send the rest. */
		p->phase = ZAB_STREAMING;
		core_progress_reset(&p->progress, position + 1, 0, z->config.inflight_max);
		(void)core_progress_matched(&p->progress, position);
		zab_advance_commit(z);
		if (!p->is_uptodate)
			send_commit(z, p); /* UPTODATE, if the follower already has NEWLEADER */
		return;
	}
	/* Ask the follower to truncate after this position, or to report an earlier one. */
	p->phase = ZAB_ASKED;
	zab_queue_message(
		z, p,
		(struct zab_head){
			.type = ZAB_TRUNC, .sync = p->sync, .index = position, .epoch = epoch });
}

void zab_match(struct zab *z, struct zab_peer *p)
{
	zab_match_from(z, p, p->end.index < z->log.last ? p->end.index : z->log.last);
}

void zab_mark_behind(struct zab_peer *p, uint64_t index)
{
	assert(p->phase == ZAB_MATCHING || p->phase == ZAB_STREAMING);
	p->phase = ZAB_BEHIND;
	p->stuck_at = index;
}

static void on_ackepoch(struct zab *z, struct zab_peer *from, const struct zab_head *head)
{
	assert(from->phase >= ZAB_ASKED);
	assert(head->promised == z->promised);
	from->end = (struct zab_vote){ .epoch = head->epoch, .index = head->index, .id = from->id };
	from->is_end = head->is_end;
	from->has_promised = from->has_promised || head->is_new;
	from->phase = ZAB_MATCHING;
	if (z->role == ZAB_PROMISE)
		close_history(z);
	else
		zab_match(z, from);
}

/* Return the highest index that is durable on a quorum. */
static uint64_t quorum_match(struct zab *z)
{
	uint64_t matches[CORE_MEMBERS_MAX] = { 0 };

	assert(z->members.now.count > 0);
	for (uint32_t i = 0; i < z->members.now.count; i++) {
		const struct zab_peer *peer = zab_peer(z, z->members.now.all[i].id);

		assert(peer != NULL || z->members.now.all[i].id == z->config.self);
		/* A NULL peer is this member. A follower counts only once its history matches. */
		if (peer == NULL)
			matches[i] = z->log.durable;
		else if (peer->phase == ZAB_STREAMING)
			matches[i] = peer->progress.match;
	}
	return core_majority_index(&z->members.now, matches);
}

void zab_advance_commit(struct zab *z)
{
	uint64_t index = quorum_match(z);

	/*
	 * z->start is the index of NEWLEADER. The initial history is committed together with that
	 * entry, never earlier (paper, l.2.2).
	 */
	if (!zab_is_replicating(z) || index < z->start || index <= z->commit)
		return;
	assert(index <= z->log.last);
	assert(z->start > 0);
	z->commit = index;
	z->role = ZAB_BROADCAST;
	/*
	 * Tell the followers that have been sent all entries, or that still wait for UPTODATE. The
	 * others learn the commit index from their next entries.
	 */
	for (uint32_t i = 0; i < ZAB_PEERS_MAX; i++)
		if (z->peers[i].progress.next > z->log.last || !z->peers[i].is_uptodate)
			send_commit(z, &z->peers[i]);
	/* A removed leader steps down once the new configuration is committed. */
	if (z->members.index <= z->commit && !zab_is_voter(z, z->config.self))
		zab_start_election(z);
}

/* Record how far a follower has stored the history, and commit or hand over if that allows it. */
static void on_ack(struct zab *z, struct zab_peer *from, const struct zab_head *head)
{
	assert(z->role >= ZAB_PROMISE);
	assert(head->type == ZAB_ACK);
	if (from->phase != ZAB_STREAMING || head->index > z->log.last)
		return; /* it cannot answer entries that this leader has sent */
	if (!core_progress_matched(&from->progress, head->index))
		return; /* it acknowledges nothing new */
	zab_advance_commit(z);
	if (!from->is_uptodate)
		send_commit(z, from); /* UPTODATE, if the follower now has NEWLEADER */
	if (z->role == ZAB_BROADCAST && z->transfer_to == from->id && head->index == z->log.last)
		zab_leave(z, from->id);
}

/* Handle a message from a follower: FOLLOWERINFO, ACKEPOCH, ACK or PONG. */
void zab_on_follower(struct zab *z, struct zab_peer *from, const struct zab_head *head)
{
	assert(head->from == from->id);
	assert(head->type != ZAB_VOTE);
	if (head->type == ZAB_FOLLOWERINFO) {
		on_followerinfo(z, from, head);
		return;
	}
	if (z->role < ZAB_PROMISE || head->promised != z->promised)
		return; /* this member does not lead that epoch */
	if (head->sync != from->sync || from->phase < ZAB_ASKED)
		return; /* it is not part of the follower's current attempt to synchronize */
	from->progress.heard_ms = z->now_ms;
	if (head->type == ZAB_ACKEPOCH) {
		on_ackepoch(z, from, head);
	} else if (head->type == ZAB_ACK) {
		on_ack(z, from, head);
	} else if (head->round > from->round_acked && head->round <= z->reads.sent) {
		/* A PONG that confirms a newer round of reads. */
		from->round_acked = head->round;
		zab_confirm_reads(z);
	}
}

static bool was_heard(const struct zab *z, const struct zab_peer *peer, uint64_t since_ms)
{
	assert(since_ms <= z->now_ms);
	/* A NULL peer is this member, which always counts. */
	return peer == NULL || (peer->phase >= ZAB_ASKED && peer->progress.heard_ms >= since_ms);
}

void zab_tick_leader(struct zab *z)
{
	assert(zab_is_leading(z));
	assert(z->leader == z->config.self);
	if (z->now_ms >= z->quorum_deadline_ms && zab_is_replicating(z)) {
		/* Step down unless a quorum has responded within the last period. */
		if (!zab_has_quorum(z, was_heard, z->quorum_deadline_ms - z->config.election_ms)) {
			zab_start_election(z);
			return;
		}
		z->quorum_deadline_ms = z->now_ms + z->config.election_ms;
	}
	if (!zab_is_replicating(z) && z->now_ms >= z->deadline_ms) {
		zab_start_election(z); /* discovery has timed out */
		return;
	}
	if (z->transfer_to != 0 && z->now_ms >= z->transfer_deadline_ms)
		z->transfer_to = 0; /* the transfer timed out; accept proposals again */
	if (z->now_ms >= z->heartbeat_deadline_ms) {
		/* A follower that rejoins, or a change of the voters, can confirm a read round. */
		zab_confirm_reads(z);
		/*
		 * During discovery, ping the followers from phase ZAB_JOINED on. Later, ping only
		 * those that have been sent the epoch, from ZAB_ASKED on.
		 */
		owe_all(z, z->role == ZAB_DISCOVERY ? ZAB_JOINED : ZAB_ASKED,
			(struct zab_head){ .type = ZAB_PING, .round = z->reads.sent });
		z->heartbeat_deadline_ms = z->now_ms + z->config.heartbeat_ms;
	}
}
