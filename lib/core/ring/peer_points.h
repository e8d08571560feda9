/*
 * The points that memcached clients, proxies and clusters give to their nodes, each by the peer's
 * own arithmetic. Used by core/ring/points alone.
 */
#ifndef CORE_RING_PEER_POINTS_H
#define CORE_RING_PEER_POINTS_H

#include <stddef.h>
#include <stdint.h>

#include "core/ring/points.h"

/* What is summed up over the nodes before any is counted, and on the way. */
struct peer_sums {
	uint64_t weights, weight_min;
	uint32_t nodes;
	double envoy_target;
	uint64_t envoy_made;
};

struct peer_sums peer_sums(const struct ring_spec *spec);

/* How many points a node has; asked once for each node, in their order. */
uint64_t peer_points_count(const struct ring_spec *spec, uint32_t node, struct peer_sums *sums);

/* Writes `count` points of a node at p and returns the place behind them. */
struct point *peer_points_add(struct point *p, const struct ring_spec *spec, uint32_t node,
			      uint32_t count);

/*
 * What the peer does with all points once they are in order: nginx and carbon-c-relay drop all but
 * the first of equal ones; haproxy looks for the nearest point, so that an arc ends half-way to the
 * next. Returns how many are left.
 */
size_t peer_points_finish(const struct ring_spec *spec, struct point *points, size_t count);

#endif
