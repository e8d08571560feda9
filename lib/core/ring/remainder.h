/*
 * Implements the layouts modulo and nginx, which select a node by the hash modulo the total weight.
 * Internal to core/ring.
 */
#ifndef CORE_RING_REMAINDER_H
#define CORE_RING_REMAINDER_H

#include <stdbool.h>
#include <stdint.h>

#include "base/span.h"
#include "core/ring/spec.h"

struct remainder {
	uint64_t *ends; /* cumulative weight up to and including each node */
	uint32_t node_count;
	const bool *takes_keys; /* per node; borrowed from the caller */
};

/*
 * Initialize r. takes_keys must outlive it. The weight of an inactive node counts in layout nginx,
 * but not in layout modulo.
 */
void remainder_init(struct remainder *r, const struct ring_spec *spec, const bool *takes_keys);
void remainder_release(struct remainder *r);

/*
 * Store count distinct active nodes: the hash's owner, then its successors in file order. At least
 * count nodes must be active, here and in remainder_nginx_nodes.
 */
void remainder_nodes(const struct remainder *r, uint64_t hash, uint32_t count, uint32_t *nodes);

/*
 * Store count distinct active nodes as nginx's `hash` directive selects them (compatible with
 * Cache::Memcached). If a node is inactive or already selected, the key is rehashed with the
 * attempt number as a prefix. After 20 retries nginx uses round robin; this function continues in
 * file order.
 */
void remainder_nginx_nodes(const struct remainder *r, struct span key, uint32_t count,
			   uint32_t *nodes);

#endif
