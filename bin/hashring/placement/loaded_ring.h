/*
 * Defines struct loaded_ring, which holds a ring that is ready for lookups together with the parsed
 * specification (nodes, weights and layout) from which the ring was built.
 */
#ifndef HASHRING_PLACEMENT_LOADED_RING_H
#define HASHRING_PLACEMENT_LOADED_RING_H

#include "core/ring/ring.h"
#include "core/ring/spec.h"

struct loaded_ring {
	struct ring_spec spec;
	struct ring *ring;
	int spread; /* the enum ring_spread_rule in effect, from an option or spec; else -1 */
};

/* Return true if the node is up and has enough weight to receive keys. */
bool loaded_ring_is_active(const struct loaded_ring *l, uint32_t node);

/* Return true if the rule in effect asks for replicas in different zones. */
bool loaded_ring_wants_zones(const struct loaded_ring *l);

/*
 * Build a ring that ignores zones, and lists `count` nodes for each key in the order in which they
 * take over. Return NULL if the layout has no such order, or if there are too few nodes.
 */
struct ring *loaded_ring_failover_order(const struct loaded_ring *l, uint32_t count);

/* Free the ring and its specification. */
void loaded_ring_release(struct loaded_ring *l);

#endif
