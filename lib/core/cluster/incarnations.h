/*
 * Detects that a member's data directory is not the one that its peers last saw, because it was
 * lost or rolled back to an old copy. Such a member may have forgotten its promises.
 *
 * - An incarnation is the random ID of a directory. A peer records it at their first meeting.
 * - A generation counts the versions of a directory. A member advances it when a session begins,
 *   and periodically while its log grows, and announces it to the peer once it is durable.
 *
 * Before each session, the peer presents both as evidence, and the member checks them against its
 * directory. Three rules make the verdict reliable:
 *
 * - Only a durable generation is announced, so no crash makes a member look rolled back.
 * - A member counts separately for each peer, and only during a session. Neither restarts nor
 *   sessions with other peers let an old copy catch up with the evidence against it.
 * - Evidence that a peer loses, in a crash or a rollback of its own, never accuses a member.
 */
#ifndef CORE_CLUSTER_INCARNATIONS_H
#define CORE_CLUSTER_INCARNATIONS_H

#include <stdbool.h>

#include "core/cluster/members.h"

enum {
	INCARNATIONS_MAX = 4 * CORE_MEMBERS_MAX
};

struct incarnation_record {
	uint64_t peer;
	uint64_t incarnation, generation; /* the evidence about the peer's directory */
	uint64_t own_generation; /* of this member's directory, as counted for that peer */
};

/* The peers that a member has met, oldest first. Initialize it to zero. */
struct incarnations {
	uint32_t count;
	struct incarnation_record all[INCARNATIONS_MAX];
};

enum incarnation_verdict {
	INCARNATION_CURRENT,
	INCARNATION_LOST,
	INCARNATION_ROLLED_BACK
};

/* Return the record of a peer, or NULL if there is none. */
const struct incarnation_record *incarnations_find(const struct incarnations *known, uint64_t peer);

/*
 * Record a peer's incarnation. Return false, without a change, if the peer is already known. If the
 * table is full, first drop the oldest record of a peer that is not in members.
 */
bool incarnations_put(struct incarnations *known, const struct cluster_members *members,
		      uint64_t peer, uint64_t incarnation);

/* Advance this member's generation for a peer with which it has a session. */
void incarnations_advance(struct incarnations *known, uint64_t peer);

/* Record a generation that a peer has announced. Return whether it is a new one. */
bool incarnations_observe(struct incarnations *known, uint64_t peer, uint64_t generation);

/* The record that a peer has of this member. */
struct incarnation_evidence {
	uint64_t peer, incarnation, generation;
};

/* Check this member's directory, which has own_incarnation, against a peer's evidence. */
enum incarnation_verdict incarnations_check(const struct incarnations *known,
					    uint64_t own_incarnation,
					    struct incarnation_evidence evidence);

#endif
