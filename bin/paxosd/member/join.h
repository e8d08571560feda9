/*
 * Lets a paxosd member with an empty data directory join a running cluster. The member asks the
 * other members in --cluster for its own ID, the cluster's ID and the current member list.
 */
#ifndef PAXOSD_MEMBER_JOIN_H
#define PAXOSD_MEMBER_JOIN_H

#include "base/err.h"
#include "bin/paxosd/member/settings.h"

struct join {
	uint64_t cluster, self; /* IDs of the cluster and of this member */
	const char *protocol; /* a name from core_protocols */
	struct cluster_members members; /* includes this member, with its name */
};

/* Return whether --cluster lists a member other than this one. */
bool join_has_servers(const struct settings *settings);

/* Validate --join-cert, if it is specified, without connecting. Return 0 or a negative errno. */
[[nodiscard]] int join_check(const struct settings *settings, struct err *err);

/*
 * Poll the other members (advertise_guess_url) until the member list includes this member. This
 * member is the learner that has its name, or whose peer URL matches --listen-peer or is local. It
 * takes the name that it was added with, or else settings->name.
 *
 * For https URLs, the member presents --join-cert, or else its server certificate if its own
 * settings require client certificates.
 *
 * Return 0 or a negative errno, including:
 * - -EHOSTUNREACH: no server responds, or the member has not been added after about ten seconds.
 * - -EPERM: the cluster has a voter of this name, which has therefore lost its data.
 * - -EACCES: a certificate was refused.
 * - -EINVAL: the response is unusable, or contradicts --protocol or --name.
 */
[[nodiscard]] int join_query(struct join *out, const struct settings *settings, struct err *err);

#endif
