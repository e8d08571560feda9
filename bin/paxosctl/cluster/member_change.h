/*
 * Changes of who takes part. What a leader that died left open is asked for again, until the
 * members are as they should be or the time of the store's options is over.
 */
#ifndef PAXOSCTL_CLUSTER_MEMBER_CHANGE_H
#define PAXOSCTL_CLUSTER_MEMBER_CHANGE_H

#include "bin/paxosctl/common.h"

/* A member is named by its name or its number. Each says what went wrong. */
enum exit_code member_add(const struct paxosctl_options *c, struct endpoints *cluster,
			  const char *name, const char *url, struct out *out);
enum exit_code member_remove(struct endpoints *cluster, const char *who);
enum exit_code member_update(struct endpoints *cluster, const char *who, const char *url);

/* Waits until it is a voter. */
enum exit_code member_promote(struct endpoints *cluster, const char *who);

/* What takes the place of another one. */
struct member_replacement {
	const char *old, *name, *url;
};

/*
 * Writes the row of the new member as soon as it may join, and waits until it is a voter. An old
 * one that answers stays until then, so that the cluster can spare as many as before; one that does
 * not goes first, because it counts for the majority and gives nothing to it.
 */
enum exit_code member_replace(const struct paxosctl_options *c, struct endpoints *cluster,
			      const struct member_replacement *r, struct out *out);

#endif
