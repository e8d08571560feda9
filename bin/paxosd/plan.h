/*
 * What a member is to do, out of its options: addresses resolved, names turned into ids, everything
 * checked that can be checked before anything is opened.
 *
 * The ids of members and clusters are hashes: of the name, and of the whole list of members. So all
 * members of a new cluster come to the same without asking each other.
 */
#ifndef PAXOSD_PLAN_H
#define PAXOSD_PLAN_H

#include "base/err.h"
#include "core/cluster/members.h"
#include "net/address.h"
#include "run.h"

struct plan {
	const struct run_config *config;
	uint64_t cluster, self; /* cluster is 0 where no list was given: what the folder says */
	struct cluster_members members;
	struct address_list clients, peers; /* to listen at; peers is empty where none is known */
	int holders[ADDRESS_LIST_MAX + 1]; /* of ports that were chosen */
	size_t holder_count;
	char *data; /* path of the folder */
	char *key; /* NULL: none */
	size_t key_size;
};

/* -EINVAL for what the user must change, or the errno of the key's file. */
int plan_make(struct plan *p, const struct run_config *config, struct err *err)
	__attribute__((warn_unused_result));
void plan_release(struct plan *p);

/* Whether there is such a protocol; NULL is the standard one. */
int plan_check_protocol(const char *name, struct err *err) __attribute__((warn_unused_result));

/* Whether clients of other hosts can reach this member, and are let in with a password alone. */
bool plan_needs_passwords(const struct plan *p);

/* Whether listening there for members needs a key, and there is none. */
int plan_check_peers(const struct plan *p, const struct address_list *list, struct err *err)
	__attribute__((warn_unused_result));

#endif
