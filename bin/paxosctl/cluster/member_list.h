/*
 * The members of a cluster as it names them.
 *
 *	struct member_list list = { .count = 0 };
 *	if (member_list_read(&list, cluster, &err) == STORE_DONE)
 *		id = member_find(&list, name);
 *	member_list_release(&list);
 */
#ifndef PAXOSCTL_CLUSTER_MEMBER_LIST_H
#define PAXOSCTL_CLUSTER_MEMBER_LIST_H

#include <stdbool.h>
#include <stdint.h>

#include "bin/paxosctl/common.h"

struct member_list {
	size_t count;
	Api__Member *const *all;
	struct arena arena; /* private */
};

/* The members of now, which only a majority knows. */
enum store_result member_list_read(struct member_list *list, struct endpoints *c, struct err *err);

/* Those that one member knows, which may have missed the latest change. */
enum store_result member_list_read_known(struct member_list *list, struct endpoints *c,
					 struct err *err);
void member_list_release(struct member_list *list);

/* The number of the member of that number, name or URL; 0 where there is none, or more than one. */
uint64_t member_find(const struct member_list *list, const char *wanted);

/* The member of that number, or the one that other members find there; NULL: there is none. */
const Api__Member *member_of_id(const struct member_list *list, uint64_t id);
const Api__Member *member_at_url(const struct member_list *list, const char *url);

/* A row; the name is that of a member that has not told its own yet. */
void member_print(const struct paxosctl_options *c, const Api__Member *member, const char *name,
		  struct out *out);

#endif
