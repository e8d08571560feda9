/*
 * Membership changes. A request that a leader failure interrupts is retried until it takes effect
 * or the store's timeout expires.
 *
 * Each function prints its errors and returns an exit status. who is a member's name, ID or peer
 * URL. The status is EXIT_NO unless exactly one member matches.
 */
#ifndef PAXOSCTL_CLUSTER_MEMBER_CHANGE_H
#define PAXOSCTL_CLUSTER_MEMBER_CHANGE_H

#include "bin/paxosctl/common.h"

/*
 * Add a learner (a non-voting member) with the given peer URL and print its row. Return EXIT_NO if
 * the name or URL is in use. The cluster learns the name only when the member joins.
 */
enum exit_code member_add(const struct paxosctl_options *c, struct endpoints *cluster,
			  const char *name, const char *url, struct out *out);

/* Remove a member. */
enum exit_code member_remove(struct endpoints *cluster, const char *who);

/* Change a member's peer URL. */
enum exit_code member_update(struct endpoints *cluster, const char *who, const char *url);

/*
 * Wait until a member is a voter, requesting its promotion if necessary. Return EXIT_NO if it has
 * not joined and caught up within the store's timeout.
 */
enum exit_code member_promote(struct endpoints *cluster, const char *who);

/* The member to replace, and the name and peer URL of its successor. */
struct member_replacement {
	const char *old, *name, *url;
};

/*
 * Replace a member. Print the new member's row as soon as it may join, then wait as member_promote
 * does. Repeating the call resumes an interrupted replacement.
 *
 * A responsive old member is removed last, to preserve fault tolerance. An unresponsive one is
 * removed first, because it raises the quorum size without contributing a vote. An old member is
 * also removed first if it has the new member's name or URL.
 *
 * A member that already has r->url counts as the successor, and is only promoted if necessary. The
 * old member itself counts as the successor only if it also has r->name and responds; nothing is
 * removed then. If r->old does not match exactly one member, nothing is removed either, and the
 * status is EXIT_NO unless the successor exists.
 */
enum exit_code member_replace(const struct paxosctl_options *c, struct endpoints *cluster,
			      const struct member_replacement *r, struct out *out);

#endif
