/*
 * Deduplicates batches, so that resending a batch whose outcome is unknown is idempotent. This
 * table is part of the replicated state and is identical on all members.
 *
 * For each origin, the last CLUSTER_ORIGIN_WINDOW batch numbers are tracked. Older numbers count as
 * applied, so a sender must not have any of them in flight. Beyond CLUSTER_ORIGINS_MAX origins, the
 * least recently used one is evicted, and a batch that it resends is no longer recognized as a
 * duplicate.
 */
#ifndef CORE_CLUSTER_ORIGINS_H
#define CORE_CLUSTER_ORIGINS_H

#include <stdbool.h>
#include <stdint.h>

#include "codec/wire.h"

enum {
	CLUSTER_ORIGINS_MAX = 64,
	CLUSTER_ORIGIN_WINDOW = 1024
};

struct cluster_origin {
	uint64_t id;
	uint64_t used; /* log index of its last batch */
	uint64_t top; /* highest batch number seen */
	uint64_t seen[CLUSTER_ORIGIN_WINDOW / 64]; /* bit n % window: batch n was applied */
};

struct cluster_origins {
	uint32_t count;
	struct cluster_origin all[CLUSTER_ORIGINS_MAX];
};

/*
 * Record that a batch is being applied at log index `index`, which must not decrease between calls.
 * Return false if it is a duplicate.
 */
bool cluster_origins_add(struct cluster_origins *o, uint64_t origin, uint64_t number,
			 uint64_t index);

/* Return true if the batch was applied or is older than the window. */
bool cluster_origins_have(const struct cluster_origins *o, uint64_t origin, uint64_t number);

/* Encode the table for a snapshot. */
void cluster_origins_encode(const struct cluster_origins *o, struct wire_writer *w);

/* Decode the table from w. Return 0, or -EBADMSG if it is malformed. */
int cluster_origins_decode(struct cluster_origins *o, struct wire *w)
	__attribute__((warn_unused_result));

#endif
