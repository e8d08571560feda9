/*
 * Compares the hashes of the members' stores, and decides by majority vote which store has
 * diverged.
 *
 * After applying the same log entries, all stores must have the same hash. Each batch of writes
 * therefore carries the hash of its sender's store at some log index. If a member's own hash at
 * that index differs, the member asks all members for their hashes at that index. Requests and
 * responses have this format:
 *
 *	u64 index, u64 hash, bool is_request
 *
 * The hash that a majority of the voters share is considered correct. A member with a different
 * hash stops, because its responses cannot be trusted, and the other members raise an alarm that
 * names that member. If no hash has a majority, each member raises an alarm that names itself,
 * until some hash has a majority.
 */
#include "replica/hash_check.h"

#include "codec/wire.h"

#include "base/banned.h"

enum {
	VOTE_MS = 1000, /* time allowed for all members to respond */
	HASH_CHECK_MS = 5000, /* interval of the leader's polls, which cover idle periods */
	OWN_TIMEOUT_MS = 60000 /* allows for an election if the leader has diverged */
};

static void send_hash(struct replica_hash_check *check, uint64_t peer, uint64_t session,
		      uint64_t index, uint64_t hash, bool is_request)
{
	const uint8_t flag = is_request;

	replica_node_send(check->node, peer, session, REPLICA_FRAME_HASH,
			  (uint64_t[]){ index, hash }, 2, span_of(&flag, sizeof(flag)));
}

static void add_vote(struct replica_hash_vote *vote, uint64_t member, uint64_t hash)
{
	for (uint32_t i = 0; i < vote->count; i++)
		if (vote->votes[i].member == member)
			return;
	if (vote->count == CORE_MEMBERS_MAX)
		return;
	vote->votes[vote->count].member = member;
	vote->votes[vote->count++].hash = hash;
}

static void request_hashes(struct replica_hash_check *check, uint64_t index, uint64_t hash)
{
	for (size_t i = 0; i < REPLICA_LINKS_MAX; i++)
		if (check->node->links[i].peer != 0)
			send_hash(check, check->node->links[i].peer, check->node->links[i].session,
				  index, hash, true);
}

static void start_vote(struct replica_hash_check *check, uint64_t index, uint64_t hash)
{
	struct replica_hash_vote *vote = &check->vote;

	*vote = (struct replica_hash_vote){
		.index = index, .end_ms = loop_now_ms(check->node->config.loop) + VOTE_MS
	};
	add_vote(vote, check->node->config.self, hash);
	request_hashes(check, index, hash);
}

static void set_corrupt_alarm(struct replica_hash_check *check, uint64_t member, bool is_corrupt)
{
	const uint64_t *known = check->node->state.alarms[REPLICA_ALARM_CORRUPT - 1];
	bool is_known = false;

	for (uint32_t i = 0; i < CORE_MEMBERS_MAX; i++)
		is_known = is_known || known[i] == member;
	if (is_known != is_corrupt)
		replica_writes_add_alarm(check->writes, REPLICA_ALARM_CORRUPT, member, is_corrupt,
					 OWN_TIMEOUT_MS, replica_ignore_result, NULL);
}

/* Store the hash that a majority of the voters reported. Return false if none has a majority. */
static bool find_majority_hash(const struct replica_hash_check *check, uint64_t *hash_out)
{
	const struct replica_hash_vote *vote = &check->vote;

	for (uint32_t i = 0; i < vote->count; i++) {
		uint32_t matching_voters = 0;

		for (uint32_t j = 0; j < vote->count; j++) {
			const struct cluster_member *m =
				cluster_members_find(&check->node->members, vote->votes[j].member);

			if (m != NULL && m->role == CORE_VOTER &&
			    vote->votes[j].hash == vote->votes[i].hash)
				matching_voters++;
		}
		if (matching_voters >
		    cluster_members_count(&check->node->members, CORE_VOTER) / 2) {
			*hash_out = vote->votes[i].hash;
			return true;
		}
	}
	return false;
}

/* Act on the majority hash, if one exists. The vote stays open for later responses. */
static void count_votes(struct replica_hash_check *check)
{
	const struct replica_hash_vote *vote = &check->vote;
	uint64_t majority_hash;

	if (!find_majority_hash(check, &majority_hash))
		return;
	/* The first vote is this member's own. If it is outvoted, it must stop. */
	if (vote->votes[0].hash != majority_hash) {
		check->node->has_failed = true;
		check->node->config.on_differs(check->node->config.failure_arg);
		return;
	}
	/* Clear any alarm for this member, and raise one for each member that differs. */
	set_corrupt_alarm(check, check->node->config.self, /* is_corrupt */ false);
	for (uint32_t i = 1; i < vote->count; i++)
		if (vote->votes[i].hash != majority_hash)
			set_corrupt_alarm(check, vote->votes[i].member, /* is_corrupt */ true);
}

void replica_hash_check_poll(struct replica_hash_check *check)
{
	uint64_t now_ms = loop_now_ms(check->node->config.loop), hash;

	if (now_ms < check->next_poll_ms ||
	    !replica_hash_history_find(check->hashes, check->node->state.applied, &hash))
		return;
	check->next_poll_ms = now_ms + HASH_CHECK_MS;
	request_hashes(check, check->node->state.applied, hash);
}

void replica_hash_check_compare(struct replica_hash_check *check, uint64_t index, uint64_t hash)
{
	uint64_t own;

	if (replica_hash_history_find(check->hashes, index, &own) && own != hash &&
	    check->vote.index == 0)
		start_vote(check, index, own);
}

void replica_hash_check_on_hash(struct replica_hash_check *check, uint64_t peer, uint64_t session,
				struct span payload)
{
	struct wire w = wire_reader(payload);
	uint64_t index = wire_u64(&w), hash = wire_u64(&w), own;
	bool is_request = wire_bool(&w);

	if (wire_done(&w) < 0 || !replica_hash_history_find(check->hashes, index, &own))
		return; /* malformed, or this member has no hash for that index */
	if (is_request)
		send_hash(check, peer, session, index, own, /* is_request */ false);
	/* A difference starts a vote, unless one is in progress (vote.index is nonzero). */
	if (own != hash && check->vote.index == 0)
		start_vote(check, index, own);
	if (check->vote.index != index)
		return; /* no vote on this index is in progress */
	add_vote(&check->vote, peer, hash);
	count_votes(check);
}

/* Return true if m is a connected voter that has not responded. It may be busy or lagging. */
static bool is_awaited(const struct replica_hash_check *check, const struct cluster_member *m)
{
	for (uint32_t i = 0; i < check->vote.count; i++)
		if (check->vote.votes[i].member == m->id)
			return false;
	return m->role == CORE_VOTER && replica_node_session(check->node, m->id) != 0;
}

void replica_hash_check_expire(struct replica_hash_check *check)
{
	struct replica_hash_vote *vote = &check->vote;
	bool have_all_answered = true;
	uint64_t majority_hash;

	if (vote->index == 0 || loop_now_ms(check->node->config.loop) < vote->end_ms)
		return;
	/* The vote's time is up. See whether any connected voter has yet to respond. */
	for (uint32_t i = 0; i < check->node->members.count; i++)
		have_all_answered =
			have_all_answered && !is_awaited(check, &check->node->members.all[i]);
	/*
	 * Raise the alarm for this member if all connected voters have answered, the answers are
	 * enough for a majority, and yet no hash has one. If a missing response could still decide
	 * the vote, the next batch starts a new one.
	 */
	if (have_all_answered &&
	    vote->count > cluster_members_count(&check->node->members, CORE_VOTER) / 2 &&
	    !find_majority_hash(check, &majority_hash))
		set_corrupt_alarm(check, check->node->config.self, true);
	vote->index = 0; /* end the vote */
}
