/*
 * Computes the points (positions on the hash ring) of each server exactly as another program does,
 * including its rounding. That program, called the peer, is a memcached client, a proxy or a
 * cluster such as Redis. Internal to core/ring.
 */
#ifndef CORE_RING_PEER_POINTS_H
#define CORE_RING_PEER_POINTS_H

#include <stddef.h>
#include <stdint.h>

#include "base/limit.h"
#include "core/ring/points.h"

enum {
	PEER_NAME_BYTES = LIMIT_NAME_BYTES + 8
};

/*
 * Write the name by which a memcached client or twemproxy knows a server, and return its length, at
 * most PEER_NAME_BYTES. Most of these programs omit the default port. No NUL is written.
 */
size_t peer_memcached_name(char *text, const struct ring_spec *spec, uint32_t node);

/* Totals over all nodes, and the running state for Envoy's point counts. */
struct peer_sums {
	uint64_t weights, weight_min;
	uint32_t nodes;
	double envoy_target;
	uint64_t envoy_made;
};

struct peer_sums peer_sums(const struct ring_spec *spec);

/*
 * Return a node's number of points. Initialize sums with peer_sums, then call this once for each
 * node, in order. The layout must be a compatibility layout with points, other than cassandra.
 */
uint64_t peer_points_count(const struct ring_spec *spec, uint32_t node, struct peer_sums *sums);

/*
 * Write a node's points to p, and return a pointer past the last one. count must be the result of
 * peer_points_count for that node.
 */
struct point *peer_points_add(struct point *p, const struct ring_spec *spec, uint32_t node,
			      uint32_t count);

/*
 * Adjust the sorted points so that each marks the last hash of an arc, and return how many remain.
 *
 * - nginx and carbon-c-relay keep only the first of equal points.
 * - haproxy uses the nearest point, so an arc ends halfway to the next point.
 * - Dalli uses the last point at or below a hash, and hash_ring the first point above it.
 */
size_t peer_points_finish(const struct ring_spec *spec, struct point *points, size_t count);

#endif
