/*
 * The points of a ring in order. Used by core/ring alone.
 */
#ifndef CORE_RING_POINTS_H
#define CORE_RING_POINTS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "core/ring/spec.h"

/*
 * counts[node] says how many points each node has. Returns 0 and their sum, or -EBADMSG where there
 * is none, or more than LIMIT_RING_POINTS.
 */
int points_count(const struct ring_spec *spec, uint32_t *counts, size_t *total_out, struct err *err)
	__attribute__((warn_unused_result));

/*
 * All points in rising order, those of 32-bit layouts in the upper half, so that one search serves
 * both; equal ones as the layout breaks ties. `total` is their sum. Freed with mem_free.
 */
struct point *points_sorted(const struct ring_spec *spec, const uint32_t *counts, size_t total);

/* The same as the ends of arcs. *total is then how many the peer keeps. */
struct point *points_build(const struct ring_spec *spec, const uint32_t *counts, size_t *total);

/*
 * The nodes of a hash under layout ring, by looking at every point once: faster for a few keys than
 * to sort them. `replicas` nodes take keys, which takes_keys says.
 */
void points_search(const struct ring_spec *spec, const uint32_t *counts, const bool *takes_keys,
		   uint64_t hash, uint32_t replicas, uint32_t *nodes);

/* The nodes in the order of their labels; freed with mem_free. */
uint32_t *points_by_label(const struct ring_spec *spec);

/*
 * Return the node indexes in the order in which the layout breaks ties, or for jump_fnv1a_ch
 * numbers its buckets. The caller frees the array with mem_free.
 */
uint32_t *points_node_order(const struct ring_spec *spec);

#endif
