/*
 * Fetches and searches a cluster's member list.
 *
 *	struct member_list list = { .count = 0 };
 *	if (member_list_read(&list, cluster, &err) == STORE_DONE)
 *		id = member_find(&list, name);
 *	member_list_release(&list);
 */
#ifndef PAXOSCTL_CLUSTER_MEMBER_LIST_H
#define PAXOSCTL_CLUSTER_MEMBER_LIST_H

#include <stdint.h>

#include "client/etcd/endpoints.h"

struct member_list {
	size_t count;
	Api__Member *const *all;
	struct arena arena; /* private */
};

/* Read the current members, which requires a quorum. On failure the list is empty. */
enum store_result member_list_read(struct member_list *list, struct endpoints *e, struct err *err);

/* Read one member's local list, which needs no quorum but may be stale. */
enum store_result member_list_read_known(struct member_list *list, struct endpoints *e,
					 struct err *err);
void member_list_release(struct member_list *list);

/* Return the ID of the member with this ID, name or peer URL, or 0 unless exactly one matches. */
uint64_t member_find(const struct member_list *list, const char *wanted);

/* Return whether more than one member has this ID, name or peer URL. */
bool member_is_ambiguous(const struct member_list *list, const char *wanted);

/* Return the member with this ID or peer URL, or NULL. The list owns the result. */
const Api__Member *member_of_id(const struct member_list *list, uint64_t id);
const Api__Member *member_at_url(const struct member_list *list, const char *url);

/*
 * Return whether two URLs have the same host and port, however they are spelled. This resolves
 * host names, and so may block. A name that cannot be resolved is compared as text.
 */
bool member_is_same_address(const char *url, const char *other_url);

#endif
