/*
 * Implements --join: asks a running cluster for this member's identity and the member list.
 */
#ifndef PAXOSD_JOIN_H
#define PAXOSD_JOIN_H

#include "base/err.h"
#include "settings.h"

struct join {
	uint64_t cluster, self; /* IDs of the cluster and of this member */
	const char *protocol; /* a name from core_protocols */
	struct cluster_members members; /* includes this member, with its name */
};

/*
 * Poll the servers of --join until the member list includes this member. This member is the learner
 * that has never started and whose peer URL matches --listen-peer, or else the only learner that
 * has never started.
 *
 * Return 0, -EHOSTUNREACH if no server responds or the member has not been added after about ten
 * seconds, or -EINVAL if the response is unusable or the cluster's protocol differs from
 * --protocol.
 */
int join_query(struct join *out, const struct settings *settings, struct err *err)
	__attribute__((warn_unused_result));

#endif
