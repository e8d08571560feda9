/*
 * paxosctl health for a store that is not a cluster.
 */
#ifndef PAXOSCTL_VERBS_STORE_HEALTH_H
#define PAXOSCTL_VERBS_STORE_HEALTH_H

#include "bin/paxosctl/verbs/common.h"

/*
 * Print the health of the configured store, whose URL is url, in the columns that a server of a
 * cluster has. Log the risks in its configuration as warnings. Return the exit status.
 */
enum exit_code health_of_store(const struct paxosctl_options *o, const char *url, struct out *out);

#endif
