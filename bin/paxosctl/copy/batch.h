/*
 * Collects the changes that `paxosctl copy` makes to the destination store, and writes them as one
 * transaction. The transaction requires that no key has changed since it was read, so a concurrent
 * write by another client is never overwritten.
 */
#ifndef PAXOSCTL_COPY_BATCH_H
#define PAXOSCTL_COPY_BATCH_H

#include <stdint.h>

#include "base/arena.h"
#include "bin/paxosctl/copy/side.h"

enum {
	BATCH_CHANGES_MAX = 100 /* etcd allows 128 operations in a transaction */
};

struct batch_change {
	struct kv_put put;
	bool is_deletion; /* of put.key */
	uint64_t revision; /* the key's last modification in the destination; 0: it is absent */
};

struct copy_batch {
	struct copy_side *to;
	struct batch_change changes[BATCH_CHANGES_MAX]; /* private and zeroed from here on */
	size_t count, size;
	struct arena bytes;
};

void batch_release(struct copy_batch *b);

/* Add a copy of a change. If the batch has no room for it, write the earlier changes first. */
enum exit_code batch_add(struct copy_batch *b, struct batch_change change);

/*
 * Write the collected changes, except for keys whose lease has expired in the meantime. Return
 * EXIT_RETRY if another client has changed one of the keys.
 */
enum exit_code batch_flush(struct copy_batch *b);

#endif
