/*
 * Pairs the nodes of an old and a new ring by address, to find which nodes a change keeps, adds or
 * removes.
 */
#ifndef HASHRING_MOVEMENT_PAIRS_H
#define HASHRING_MOVEMENT_PAIRS_H

#include <stdint.h>

#include "core/ring/spec.h"

enum {
	PAIRS_NONE = UINT32_MAX
};

struct node_pair {
	uint32_t old, new; /* node indexes; at most one is PAIRS_NONE */
};

/*
 * Return one pair per address: first the nodes of new in their order, then the nodes that are only
 * in old. The caller frees the array with mem_free.
 */
struct node_pair *pairs_of(const struct ring_spec *old, const struct ring_spec *new,
			   uint32_t *count_out);

/*
 * Return, for each node, a checksum of the attributes other than weight that affect its placement:
 * name, zone (in layout tree), ID, slots and tokens. The caller frees the array with mem_free.
 */
uint64_t *pairs_placement_sums(const struct ring_spec *spec);

#endif
