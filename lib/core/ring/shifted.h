/*
 * The points of peers that do not give a hash to the first point at or above it: haproxy, dalli and
 * hash_ring. A ring ends its arcs elsewhere for them, so that one search serves all layouts. Here
 * are the points as the peer has them, to be shown.
 */
#ifndef CORE_RING_SHIFTED_H
#define CORE_RING_SHIFTED_H

#include <stddef.h>
#include <stdint.h>

#include "core/ring/spec.h"

/*
 * In rising order, as numbers of 32 bits; freed with mem_free. NULL for other layouts. The spec is
 * one that ring_new has accepted.
 */
struct point *shifted_points(const struct ring_spec *spec, size_t *count_out);

/* Of those points, the one that takes the hash. */
uint64_t shifted_point_at(enum ring_layout layout, const struct point *points, size_t count,
			  uint64_t hash);

#endif
