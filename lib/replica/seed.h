/*
 * Data folders for a new cluster that starts with an existing store. Each member gets one, all with
 * the same store, members and protocol.
 *
 *	seed.cluster is random: neither the members nor the clients of another cluster fit.
 *	for (each member)
 *		r = seed_write(&seed, member->id, dir, &err);
 */
#ifndef REPLICA_SEED_H
#define REPLICA_SEED_H

#include <stdint.h>

#include "base/err.h"
#include "core/cluster/members.h"
#include "core/kv/kv.h"

struct seed {
	uint64_t cluster; /* not 0 */
	const char *protocol; /* its name in core_protocols */
	const struct cluster_members *members;
	/* Members learn the list from the folder; otherwise each says it itself at its start. */
	bool has_addresses;
	struct kv *kv;
};

/*
 * Makes the folder of one member, synced; -EEXIST where a member has it. A folder that could not be
 * finished is of no use and the caller's to remove.
 */
int seed_write(const struct seed *seed, uint64_t member, const char *dir, struct err *err)
	__attribute__((warn_unused_result));

#endif
