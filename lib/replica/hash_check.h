/*
 * Detects that the members of a cluster no longer have identical stores, and determines by a
 * majority vote on the stores' hashes which member is wrong.
 *
 * A member that is outvoted stops, and calls replica_config.on_differs. The other members raise the
 * alarm REPLICA_ALARM_CORRUPT for that member. If no hash has a majority, each member raises that
 * alarm for itself.
 */
#ifndef REPLICA_HASH_CHECK_H
#define REPLICA_HASH_CHECK_H

#include <stdint.h>

#include "replica/hash_history.h"
#include "replica/node.h"
#include "replica/writes.h"

/* The hash of each member at one index. This member's own hash comes first. */
struct replica_hash_vote {
	uint64_t index; /* 0 if no vote is in progress */
	uint64_t end_ms;
	uint32_t count;
	struct {
		uint64_t member, hash;
	} votes[CORE_MEMBERS_MAX];
};

struct replica_hash_check {
	struct replica_node *node;
	struct replica_writes *writes;
	const struct replica_hash_history *hashes;
	struct replica_hash_vote vote;
	uint64_t next_poll_ms;
};

/*
 * Start a vote if `hash`, another member's hash at index, differs from this member's. Do nothing if
 * a vote is in progress or index is not in the history.
 */
void replica_hash_check_compare(struct replica_hash_check *check, uint64_t index, uint64_t hash);

/* Request the other members' hashes if it is due, so that an idle cluster is checked too. */
void replica_hash_check_poll(struct replica_hash_check *check);

/* Handle REPLICA_FRAME_HASH. */
void replica_hash_check_on_hash(struct replica_hash_check *check, uint64_t peer, uint64_t session,
				struct span payload);

/* End the vote if its deadline has passed. */
void replica_hash_check_expire(struct replica_hash_check *check);

#endif
