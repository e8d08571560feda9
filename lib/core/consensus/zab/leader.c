/*
 * Implements the leader's side of Zab: it establishes a new epoch (discovery), brings the
 * followers' logs up to date (synchronization), and commits entries (Zab paper, algorithms 1 to 3).
 */
#include "core/consensus/zab/zab.h"

#include "base/assert.h"

#include "base/banned.h"

static const struct core_blob empty_blob = { .data = (const uint8_t *)"", .size = 0 };

static void owe_all(struct zab *z, enum zab_phase least, struct zab_head head)
{
	assert(z->role >= ZAB_DISCOVERY);
	assert(least > ZAB_ABSENT);
	for (uint32_t i = 0; i < ZAB_PEERS_MAX; i++)
		if (z->peers[i].phase >= least && z->peers[i].is_up) {
			head.sync = z->peers[i].sync;
			zab_owe(z, &z->peers[i], head);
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
	zab_owe(z, p,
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
	z->vote = zab_end(z);
	z->vote.id = z->leader;
	z->is_uptodate = false; /* applies only to followers */
	z->transfer_to = 0;
	reads_lead(&z->reads);
	for (uint32_t i = 0; i < ZAB_PEERS_MAX; i++) {
		struct zab_peer *p = &z->peers[i];

		if (p->phase > ZAB_JOINED)
			p->phase = ZAB_ABSENT;
		p->has_promised = p->is_uptodate = false;
		p->round_acked = 0;
		p->progress.heard_ms = z->now_ms;
		if (p->is_up)
			zab_send_vote(z, p);
	}
	z->heartbeat_ms = z->now_ms + z->config.heartbeat_ms;
	z->quorum_ms = z->now_ms + z->config.election_ms;
	z->deadline_ms = z->now_ms + 2 * z->config.election_ms;
	choose_epoch(z);
}

void zab_leave(struct zab *z, uint64_t successor)
{
	assert(z->role >= ZAB_DISCOVERY);
	assert(successor != 0);
	owe_all(z, ZAB_ASKED, (struct zab_head){ .type = ZAB_LEAVE, .id = successor });
	if (successor != z->config.self)
		zab_follow(z, successor);
	else if (zab_may_lead(z))
		zab_lead(z);
	else
		zab_look(z);
}

static void on_followerinfo(struct zab *z, struct zab_peer *from, const struct zab_head *head)
{
	assert(from->is_up);
	assert(head->promised <= z->seen);
	/* A follower may rejoin within a session, which invalidates the messages in flight. */
	from->phase = ZAB_JOINED;
	from->sync = head->sync;
	from->is_uptodate = false;
	from->load = 0;
	if (z->role == ZAB_DISCOVERY)
		choose_epoch(z);
	else if (z->role > ZAB_DISCOVERY && zab_is_member(z, from->id)) {
		/*
		 * The follower promised a later epoch to a failed leader. Restart with a higher
		 * one.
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
	zab_owe(z, p,
		(struct zab_head){ .type = p->is_uptodate ? ZAB_COMMIT : ZAB_UPTODATE,
				   .sync = p->sync,
				   .commit = z->commit });
	p->is_uptodate = true;
}

/*
 * The match point is either the position that the follower reported or the last earlier position
 * that both may share, which TRUNC asks it to verify. Two histories with the same epoch at the same
 * index are identical up to that index.
 */
void zab_match_from(struct zab *z, struct zab_peer *p, uint64_t position)
{
	uint64_t epoch;

	assert(z->role >= ZAB_SYNC);
	assert(p->end.id == p->id);
	p->phase = ZAB_MATCHING;
	p->load = 0;
	for (;; position--) {
		if (position < z->log.base_index) {
			zab_mark_behind(p, position);
			return;
		}
		if (!epoch_at(z, position, &epoch)) {
			p->load = position;
			return;
		}
		if (epoch <= p->end.epoch)
			break;
	}
	if (p->is_end && position == p->end.index && epoch == p->end.epoch) {
		p->phase = ZAB_STREAMING;
		core_progress_reset(&p->progress, position + 1, 0, z->config.inflight_max);
		(void)core_progress_matched(&p->progress, position);
		zab_advance_commit(z);
		if (!p->is_uptodate)
			send_commit(z, p);
		return;
	}
	p->phase = ZAB_ASKED;
	zab_owe(z, p,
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
	 * The initial history is committed together with NEWLEADER, never earlier (paper, l.2.2).
	 */
	if (z->role < ZAB_SYNC || index < z->start || index <= z->commit)
		return;
	assert(index <= z->log.last);
	assert(z->start > 0);
	z->commit = index;
	z->role = ZAB_BROADCAST;
	for (uint32_t i = 0; i < ZAB_PEERS_MAX; i++)
		/* Entries that remain to be sent will carry the commit index. */
		if (z->peers[i].progress.next > z->log.last || !z->peers[i].is_uptodate)
			send_commit(z, &z->peers[i]);
	/* A removed leader steps down once the new configuration is committed. */
	if (z->members.index <= z->commit && !zab_is_voter(z, z->config.self))
		zab_look(z);
}

static void on_ack(struct zab *z, struct zab_peer *from, const struct zab_head *head)
{
	assert(z->role >= ZAB_PROMISE);
	assert(head->type == ZAB_ACK);
	if (from->phase != ZAB_STREAMING || head->index > z->log.last ||
	    !core_progress_matched(&from->progress, head->index))
		return;
	zab_advance_commit(z);
	if (!from->is_uptodate)
		send_commit(z, from);
	if (z->role == ZAB_BROADCAST && z->transfer_to == from->id && head->index == z->log.last)
		zab_leave(z, from->id);
}

void zab_on_follower(struct zab *z, struct zab_peer *from, const struct zab_head *head)
{
	assert(head->from == from->id);
	assert(head->type != ZAB_VOTE);
	if (head->type == ZAB_FOLLOWERINFO) {
		on_followerinfo(z, from, head);
		return;
	}
	if (z->role < ZAB_PROMISE || head->promised != z->promised || head->sync != from->sync ||
	    from->phase < ZAB_ASKED)
		return;
	from->progress.heard_ms = z->now_ms;
	if (head->type == ZAB_ACKEPOCH) {
		on_ackepoch(z, from, head);
	} else if (head->type == ZAB_ACK) {
		on_ack(z, from, head);
	} else if (head->round > from->round_acked && head->round <= z->reads.sent) {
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
	assert(z->role >= ZAB_DISCOVERY);
	assert(z->leader == z->config.self);
	if (z->now_ms >= z->quorum_ms && z->role >= ZAB_SYNC) {
		if (!zab_has_quorum(z, was_heard, z->quorum_ms - z->config.election_ms)) {
			zab_look(z);
			return;
		}
		z->quorum_ms = z->now_ms + z->config.election_ms;
	}
	if (z->role < ZAB_SYNC && z->now_ms >= z->deadline_ms) {
		zab_look(z);
		return;
	}
	if (z->transfer_to != 0 && z->now_ms >= z->transfer_ms)
		z->transfer_to = 0; /* the transfer timed out; accept proposals again */
	if (z->now_ms >= z->heartbeat_ms) {
		owe_all(z, z->role == ZAB_DISCOVERY ? ZAB_JOINED : ZAB_ASKED,
			(struct zab_head){ .type = ZAB_PING, .round = z->reads.sent });
		z->heartbeat_ms = z->now_ms + z->config.heartbeat_ms;
	}
}
