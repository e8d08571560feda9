/*
 * Creates the data directories of a new cluster from a snapshot, from a surviving member's
 * directory, or from etcd's data.
 */
#ifndef PAXOSCTL_OFFLINE_NEW_CLUSTER_H
#define PAXOSCTL_OFFLINE_NEW_CLUSTER_H

#include <stdint.h>

#include "base/err.h"
#include "core/kv/kv.h"

struct new_cluster {
	const char *cluster; /* NAME=ADDRESS,..., each with a subdirectory; NULL: one member */
	const char *protocol; /* NULL: as in the source, if known */
	uint64_t raise; /* added to every sequence */
	bool may_lack_hash; /* accept an etcd database without a checksum */
	/* Called for each member, once all directories are on disk. */
	void (*on_member)(void *arg, const char *name, const char *path,
			  const struct kv_status *status);
	void *arg;
};

/*
 * Create dir from the source at the path snapshot, and log warnings about what may be lost. Return
 * 0, -EEXIST if dir exists, -EINVAL for invalid arguments, -EBUSY if the source is the directory of
 * a running member, or another negative errno.
 */
int new_cluster_create(const struct new_cluster *c, const char *snapshot, const char *dir,
		       struct err *err);

#endif
