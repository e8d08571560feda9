/*
 * Joining: a cluster that runs says who this member is and who the others are.
 */
#ifndef PAXOSD_JOIN_H
#define PAXOSD_JOIN_H

#include "base/err.h"
#include "settings.h"

struct join {
	uint64_t cluster, self;
	const char *protocol; /* of core_protocols */
	struct cluster_members members; /* with the name of this one */
};

/*
 * Asks the members of --join, for some time. This one is who has its --listen-peer among its URLs,
 * or else the only one that was added and never started. -EHOSTUNREACH where nobody answers or
 * nobody was added, -EINVAL where the plan wants another protocol than the cluster has.
 */
int join_query(struct join *out, const struct settings *settings, struct err *err)
	__attribute__((warn_unused_result));

#endif
