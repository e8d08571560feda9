/*
 * Helper functions for a loaded ring (a built ring and its specification): test whether a node
 * receives keys, and free the ring.
 *
 * Even a node that is up receives no keys if its weight is too small to give it a point on the hash
 * circle.
 */
#include "bin/hashring/placement/loaded_ring.h"

#include "base/banned.h"

bool loaded_ring_is_active(const struct loaded_ring *l, uint32_t node)
{
	return l->spec.nodes[node].state == RING_STATE_UP && ring_point_count(l->ring, node) > 0;
}

bool loaded_ring_wants_zones(const struct loaded_ring *l)
{
	return l->spread == RING_SPREAD_ZONE || l->spread == RING_SPREAD_STRICT;
}

struct ring *loaded_ring_failover_order(const struct loaded_ring *l, uint32_t count)
{
	struct ring *ring;

	if (l->spec.entries != NULL || ring_new(&ring, &l->spec, count, NULL) < 0)
		return NULL;
	if (ring_has_failover_order(ring))
		return ring;
	ring_free(ring);
	return NULL;
}

void loaded_ring_release(struct loaded_ring *l)
{
	ring_free(l->ring);
	ring_spec_release(&l->spec);
}
