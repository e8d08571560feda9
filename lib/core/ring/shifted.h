/*
 * Recovers the positions (points) that haproxy, dalli and hash_ring give their servers on the hash
 * ring, so that hashring can display them.
 *
 * The lookup code always assigns a hash to the first point at or above it. These three programs use
 * other rules, such as the nearest point. Their points are therefore shifted when a ring is built,
 * so that the same lookup gives their results. This module returns the points without that shift.
 */
#ifndef CORE_RING_SHIFTED_H
#define CORE_RING_SHIFTED_H

#include <stddef.h>
#include <stdint.h>

#include "core/ring/spec.h"

/*
 * Return the unshifted points in ascending order, as 32-bit values. The caller frees the array with
 * mem_free. For other layouts, return NULL and leave *count_out unchanged. spec must have been
 * accepted by ring_new.
 */
struct point *shifted_points(const struct ring_spec *spec, size_t *count_out);

/*
 * Return the position of the point that owns hash, where hash is a result of ring_hash_key. points
 * and count come from shifted_points.
 */
uint64_t shifted_point_at(enum ring_layout layout, const struct point *points, size_t count,
			  uint64_t hash);

#endif
