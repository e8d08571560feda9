/*
 * Chooses the replica nodes for each point of a hash ring so that they lie in different zones
 * (failure domains). Internal to core/ring.
 */
#ifndef CORE_RING_SPREAD_H
#define CORE_RING_SPREAD_H

#include <stddef.h>
#include <stdint.h>

/* The assignment of nodes to zones, which are numbered from 0. */
struct spread_zones {
	const uint32_t *of; /* zone of each node */
	uint32_t node_count, zone_count;
};

/*
 * Rewrite the table owners, which has `replicas` nodes for each of count points. The first node of
 * each point, its owner, is unchanged. There must be at least `replicas` distinct owners.
 */
void spread_replicas(uint32_t *owners, size_t count, uint32_t replicas,
		     const struct spread_zones *zones);

#endif
