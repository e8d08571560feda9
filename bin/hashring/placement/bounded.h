/*
 * Implements `hashring map --cap`: consistent hashing with bounded loads (Mirrokni, Thorup and
 * Zadimoghaddam, arXiv:1608.01350).
 *
 * A node is full when it holds cap times its fair share of the keys seen so far. A key whose node
 * is full goes to the next node with spare capacity, so results depend on the preceding keys. If
 * the next few nodes are full too, the key goes to the least loaded node. The replicas of a key
 * must be on distinct nodes, which can push a node over the cap.
 */
#ifndef HASHRING_PLACEMENT_BOUNDED_H
#define HASHRING_PLACEMENT_BOUNDED_H

#include <stddef.h>
#include <stdint.h>

#include "base/exit.h"
#include "bin/hashring/placement/loaded_ring.h"

struct bounded;

/*
 * Create the state for bounded lookups. cap is in thousandths and must exceed 1000. loaded->ring
 * must have been built for the same number of replicas. This function may free that ring and store
 * one that yields more nodes per key, so use only bounded_map for lookups afterwards. loaded must
 * outlive *out.
 *
 * For layout redis and the Kafka layouts, log an error, set *out to NULL and return EXIT_USAGE.
 */
enum exit_code bounded_new(struct bounded **out, struct loaded_ring *loaded, uint32_t replicas,
			   uint64_t cap);
void bounded_free(struct bounded *b); /* accepts NULL */

/*
 * Look up at most INPUT_BATCH keys like ring_map, and add them to the loads of the selected nodes.
 */
void bounded_map(struct bounded *b, const struct span *keys, size_t count, uint32_t *nodes);

/* Log how many keys were redirected, and whether any node exceeds the cap. */
void bounded_report(const struct bounded *b);

#endif
