/*
 * What a member is to do, out of its options: addresses resolved, names turned into ids, everything
 * checked that can be checked before anything is opened.
 *
 * The ids of members and clusters are hashes: of the name, and of the whole list of members. So all
 * members of a new cluster come to the same without asking each other.
 */
#ifndef PAXOSD_SETTINGS_H
#define PAXOSD_SETTINGS_H

#include "base/err.h"
#include "core/cluster/members.h"
#include "net/address.h"
#include "run.h"

struct settings {
	const struct run_config *config;
	uint64_t cluster, self; /* cluster is 0 where no list was given: what the folder says */
	struct cluster_members members;
	struct address_list clients, peers; /* to listen at; peers is empty where none is known */
	int reserved_fds[ADDRESS_LIST_MAX + 1]; /* of ports that were chosen */
	size_t reserved_count;
	char *data; /* path of the folder */
	char *key; /* NULL: none */
	size_t key_size;
};

/* -EINVAL for what the user must change, or the errno of the key's file. */
int settings_resolve(struct settings *p, const struct run_config *config, struct err *err)
	__attribute__((warn_unused_result));
void settings_release(struct settings *p);

/* Whether there is such a protocol; NULL is the standard one. */
int settings_validate_protocol(const char *name, struct err *err)
	__attribute__((warn_unused_result));

/* Whether clients of other hosts can reach this member, and are let in with a password alone. */
bool settings_needs_passwords(const struct settings *p);

/* Whether listening there for members needs a key, and there is none. */
int settings_validate_peers(const struct settings *p, const struct address_list *list,
			    struct err *err) __attribute__((warn_unused_result));

#endif
