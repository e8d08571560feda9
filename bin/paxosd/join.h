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
 * Validate --join and its certificate, if it is specified, without connecting. A join setting in a
 * file must also work with members that use the same file. Return 0 or a negative errno.
 */
int join_check(const struct settings *settings, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Poll the servers of --join until the member list includes this member. This member is the learner
 * whose peer URL matches --listen-peer or is local. If --join is on the command line, it can also
 * be the only learner. It takes the name that it was added with, or else settings->name.
 *
 * For https URLs, the member presents --join-cert, or else its server certificate if its own
 * settings require client certificates.
 *
 * Return 0 or a negative errno, including:
 * - -EHOSTUNREACH: no server responds, or the member has not been added after about ten seconds.
 * - -EACCES: a certificate was refused.
 * - -EINVAL: the response is unusable, or contradicts --protocol or --name.
 */
int join_query(struct join *out, const struct settings *settings, struct err *err)
	__attribute__((warn_unused_result));

#endif
