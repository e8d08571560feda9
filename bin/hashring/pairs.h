/*
 * The nodes of two rings side by side: the same one where the addresses are equal.
 */
#ifndef HASHRING_PAIRS_H
#define HASHRING_PAIRS_H

#include <stdint.h>

#include "core/ring/spec.h"

enum {
	PAIRS_NONE = UINT32_MAX
};

struct node_pair {
	uint32_t old, new; /* places in the rings; one of them may be PAIRS_NONE */
};

/* The nodes of NEW in their order, then those that are only in OLD. Freed with mem_free. */
struct node_pair *pairs_of(const struct ring_spec *old, const struct ring_spec *new,
			   uint32_t *count_out);

/*
 * By node, a checksum of what places it besides its weight: name, zone in a tree, id, slots and
 * tokens. Freed with mem_free.
 */
uint64_t *pairs_placement_sums(const struct ring_spec *spec);

#endif
