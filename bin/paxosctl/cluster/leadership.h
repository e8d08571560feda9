/*
 * Transfers a cluster's leadership to another member.
 */
#ifndef PAXOSCTL_CLUSTER_LEADERSHIP_H
#define PAXOSCTL_CLUSTER_LEADERSHIP_H

#include "client/open/options.h"
#include "bin/paxosctl/cluster/member_list.h"

/*
 * Make wanted (a name, ID or peer URL in list) the leader, or if it is NULL, the follower that has
 * applied the most entries. *target_out is the leader's ID after EXIT_YES. Return EXIT_NO if there
 * is no such voter. Failures are logged.
 */
enum exit_code leadership_move(const struct store_options *o, struct endpoints *cluster,
			       const struct member_list *list, const char *wanted,
			       uint64_t *target_out);

#endif
