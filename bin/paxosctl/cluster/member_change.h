/*
 * Changes the membership of a cluster, for `paxosctl member`. If a leader failure interrupts a
 * request, the request is retried until it takes effect or the store's timeout expires.
 *
 * Each function prints its errors and returns an exit status. The parameter `who` selects a member
 * by name, ID or peer URL. If it matches no member or several, the status is EXIT_NO.
 */
#ifndef PAXOSCTL_CLUSTER_MEMBER_CHANGE_H
#define PAXOSCTL_CLUSTER_MEMBER_CHANGE_H

#include "base/exit.h"
#include "client/etcd/endpoints.h"
#include "client/open/options.h"

/* Receives a new learner as soon as it exists. With etcd, member->name is still empty then. */
struct member_listener {
	void (*on_added)(void *arg, const Api__Member *member, const char *name);
	void *arg;
};

/*
 * Add a learner (a non-voting member) with the given peer URL and report it. Return EXIT_NO if
 * the name or URL is in use.
 */
enum exit_code member_add(struct endpoints *cluster, const char *name, const char *url,
			  const struct member_listener *listener);

/* Remove a member. */
enum exit_code member_remove(struct endpoints *cluster, const char *who);

/* Change a member's peer URL, and warn if it is running. Return EXIT_NO if the URL is in use. */
enum exit_code member_update(const struct store_options *o, struct endpoints *cluster,
			     const char *who, const char *url);

/*
 * Wait until a member is a voter, requesting its promotion if necessary. Return EXIT_NO if it has
 * not joined and caught up within the store's timeout.
 */
enum exit_code member_promote(const struct store_options *o, struct endpoints *cluster,
			      const char *who);

/*
 * Remove a member, and add a learner with the same name and a new ID at url, or at the same peer
 * URL if url is NULL. Report the learner, then wait as member_promote does. A call never
 * resumes an earlier one.
 *
 * Change nothing and return EXIT_NO if the member is a running voter, if the address is otherwise
 * in use, or if another member is a learner.
 */
enum exit_code member_replace(const struct store_options *o, struct endpoints *cluster,
			      const char *who, const char *url,
			      const struct member_listener *listener);

#endif
