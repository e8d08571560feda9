/*
 * Implements the follower's side of Zab's three phases: discovery, synchronization and broadcast
 * (Zab paper, algorithms 1 to 3).
 *
 * The follower numbers each attempt to synchronize with a leader. All messages of the attempt carry
 * that number, and arrive in order over one connection. If a message is inconsistent, the follower
 * abandons the attempt and starts a new election.
 *
 * z->promised is the latest epoch that this member has promised. In a message, `promised` is the
 * sender's epoch, and `sync` is the number of the attempt. Zab calls a member's log its history.
 */
#include "core/consensus/zab/zab.h"

#include "base/assert.h"

#include "base/banned.h"

static void await_leader(struct zab *z)
{
	assert(z->leader != 0);
	assert(z->role == ZAB_FOLLOWING);
	z->deadline_ms = z->now_ms + z->config.election_ms;
}

void zab_suspect(struct zab *z)
{
	assert(z->now_ms >= z->deadline_ms);
	assert(z->role == ZAB_FOLLOWING);
	zab_peer(z, z->leader)->is_silent = true;
	zab_start_election(z);
}

void zab_follow(struct zab *z, uint64_t leader)
{
	struct zab_peer *to = zab_peer(z, leader);

	assert(leader != z->config.self);
	if (to == NULL || !to->is_up) {
		zab_start_election(z);
		return;
	}
	reads_refuse(&z->reads);
	/*
	 * Forget the progress of this member's own followers, which is any phase after their
	 * request to join (ZAB_JOINED).
	 */
	for (uint32_t i = 0; i < ZAB_PEERS_MAX; i++)
		if (z->peers[i].phase > ZAB_JOINED)
			z->peers[i].phase = ZAB_ABSENT;
	z->role = ZAB_FOLLOWING;
	z->leader = leader;
	z->is_uptodate = false;
	z->transfer_to = 0;
	z->sync++; /* a new attempt to synchronize */
	zab_queue_message(z, to, (struct zab_head){ .type = ZAB_FOLLOWERINFO, .sync = z->sync });
	await_leader(z);
}

uint64_t zab_find(const struct log *log, uint64_t index, uint64_t epoch)
{
	uint64_t held;

	assert(log->last >= log->base_index);
	if (index > log->last)
		index = log->last;
	while (index > log->base_index && log_epoch(log, index, &held) && held > epoch)
		index--;
	return index;
}

/*
 * Send ACKEPOCH with the position `index` of this history, for the leader to compare. is_new says
 * that the promise counts toward the leader's quorum.
 */
static void report_position(struct zab *z, uint64_t index, bool is_new)
{
	struct zab_peer *to = zab_peer(z, z->leader);
	uint64_t epoch;

	assert(z->role == ZAB_FOLLOWING);
	assert(index <= z->log.last);
	if (!log_epoch(&z->log, index, &epoch)) {
		/* The epoch of that entry is not in memory, so abandon the attempt. */
		zab_start_election(z);
		return;
	}
	zab_queue_message(z, to,
			  (struct zab_head){ .type = ZAB_ACKEPOCH,
					     .sync = z->sync,
					     .index = index,
					     .epoch = epoch,
					     .is_new = is_new,
					     .is_end = index == z->log.last });
}

/*
 * Handle the leader's proposal of an epoch. Promise each epoch only once, to one leader (paper,
 * step f.1.1). The promise counts toward the leader's quorum (is_new) only if the leader's history
 * is at least as recent as anything that this member has ever held.
 */
static void on_leaderinfo(struct zab *z, const struct zab_head *head)
{
	/* The positions (epoch and index) at which the two histories end. */
	struct zab_vote own_end = zab_end(z),
			leader_end = { .epoch = head->epoch, .index = head->index };
	bool is_new = head->promised > z->promised && !zab_is_newer(&own_end, &leader_end);

	if (head->promised < z->promised) {
		zab_start_election(z); /* this member has already promised a later epoch */
		return;
	}
	if (head->promised > z->promised) {
		z->promised = head->promised;
		z->owes_state = true;
	}
	assert(z->promised == head->promised);
	assert(z->promised <= z->seen);
	report_position(z, z->log.last, is_new);
}

/*
 * Handle TRUNC. If this history contains the given position, remove everything after it. Otherwise,
 * report an earlier position that may match.
 */
static void on_trunc(struct zab *z, const struct zab_head *head)
{
	uint64_t position = zab_find(&z->log, head->index, head->epoch), epoch;

	if (position < z->commit)
		position = z->commit; /* committed entries match on all members */
	if (position == head->index && log_epoch(&z->log, position, &epoch) && epoch == head->epoch)
		zab_truncate(z, position + 1);
	assert(position >= z->commit);
	assert(position <= z->log.last);
	report_position(z, position, false);
}

void zab_truncate(struct zab *z, uint64_t index)
{
	assert(index > z->commit);
	assert(index > z->log.base_index);
	if (index > z->log.last)
		return;
	log_truncate(&z->log, index);
	zab_members_truncated(z, index);
}

/*
 * Append an entry, or ignore a duplicate, since a leader may send a proposal twice (Medeiros, 4.1).
 * Return false if the entry conflicts with the history or leaves a gap.
 */
static bool accept_entry(struct zab *z, const struct core_entry *entry)
{
	uint64_t epoch;

	assert(entry->blob != NULL);
	assert(entry->epoch <= z->promised);
	if (entry->index <= z->log.last)
		return !log_epoch(&z->log, entry->index, &epoch) || epoch == entry->epoch;
	if (entry->index != z->log.last + 1 || entry->epoch < log_last_epoch(&z->log))
		return false;
	log_append(&z->log, entry);
	if (entry->kind == CORE_CONFIG)
		zab_members_appended(z, entry);
	return true;
}

/*
 * Append the entries of a DIFF, NEWLEADER or PROPOSE, and acknowledge them. If one cannot be
 * appended, start a new election.
 */
static void on_entries(struct zab *z, const struct zab_message *m, const struct core_event *event)
{
	assert(m->count > 0);
	assert(m->count == event->blob_count);
	for (uint32_t i = 0; i < m->count; i++) {
		struct core_entry entry = m->entries[i];

		entry.blob = event->blobs[i];
		/* Do not extend a history that a delayed snapshot is about to replace. */
		if (z->snapshots.install_index != 0 || !accept_entry(z, &entry)) {
			zab_start_election(z);
			return;
		}
	}
	zab_queue_message(z, zab_peer(z, z->leader),
			  (struct zab_head){ .type = ZAB_ACK,
					     .sync = z->sync,
					     .index = m->head.index + m->count });
}

/* Adopt the leader's commit index. That is safe, as this history is a prefix of the leader's. */
static void on_commit(struct zab *z, uint64_t commit)
{
	assert(z->role == ZAB_FOLLOWING);
	if (commit > z->log.last)
		commit = z->log.last;
	if (commit > z->commit)
		z->commit = commit;
	assert(z->commit <= z->log.last);
}

void zab_on_leader(struct zab *z, const struct zab_message *m, const struct core_event *event)
{
	const struct zab_head *h = &m->head;

	assert(event->peer == h->from);
	assert(h->promised <= z->seen);
	if (z->role != ZAB_FOLLOWING || event->peer != z->leader || h->sync != z->sync)
		return; /* it is not part of the current attempt to synchronize */
	await_leader(z); /* restart the timeout */
	if (h->type == ZAB_LEADERINFO) {
		on_leaderinfo(z, h);
		return;
	}
	if (h->type == ZAB_LEAVE) {
		/* The leader ends its epoch, and names h->id as its successor. */
		if (h->id != z->config.self)
			zab_follow(z, h->id);
		else if (zab_may_lead(z))
			zab_lead(z);
		else
			zab_start_election(z);
		return;
	}
	if (h->promised != z->promised)
		return; /* the sender does not lead the promised epoch */
	if (h->promised == 0)
		return; /* forged: epoch 0 has no leader */
	switch ((int)h->type) {
	case ZAB_TRUNC:
		on_trunc(z, h);
		break;
	case ZAB_DIFF:
	case ZAB_NEWLEADER:
	case ZAB_PROPOSE:
		on_entries(z, m, event);
		/* on_entries has started an election if the entries did not fit this history. */
		if (z->role == ZAB_FOLLOWING)
			on_commit(z, h->commit);
		break;
	case ZAB_UPTODATE:
		z->is_uptodate = true;
		on_commit(z, h->commit);
		break;
	case ZAB_COMMIT:
		on_commit(z, h->commit);
		break;
	default: /* ZAB_PING */
		zab_queue_message(
			z, zab_peer(z, z->leader),
			(struct zab_head){ .type = ZAB_PONG, .sync = z->sync, .round = h->round });
		break;
	}
}
