/*
 * Implements --join: asks a running cluster for this member's identity and the member list.
 */
#ifndef PAXOSD_JOIN_H
#define PAXOSD_JOIN_H

#include "base/err.h"
#include "settings.h"

struct join {
	uint64_t cluster, self;
	const char *protocol; /* a name from core_protocols */
	struct cluster_members members; /* includes this member, with its name */
};

/*
 * Poll the servers of --join until the member list includes this member. That is the unstarted
 * learner whose peer URL matches --listen-peer, or else the only unstarted learner.
 *
 * Return 0, -EHOSTUNREACH if no server responds or the member has not been added in time, or
 * -EINVAL if the response is unusable or the cluster's protocol differs from --protocol.
 */
int join_query(struct join *out, const struct settings *settings, struct err *err)
	__attribute__((warn_unused_result));

#endif
