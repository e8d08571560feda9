/*
 * Prints a cluster member as one row of paxosctl's output.
 */
#ifndef PAXOSCTL_VERBS_CLUSTER_MEMBER_ROW_H
#define PAXOSCTL_VERBS_CLUSTER_MEMBER_ROW_H

#include "bin/paxosctl/verbs/common.h"

/* Print a member's row. name is used if the member has not reported its own name yet. */
void member_print(const struct paxosctl_options *o, const Api__Member *member, const char *name,
		  struct out *out);

#endif
