/*
 * What part of all keys each node should have, and has.
 */
#ifndef HASHRING_SHARES_H
#define HASHRING_SHARES_H

#include <stdbool.h>
#include <stdint.h>

#include "core/ring/ring.h"
#include "core/ring/spec.h"

/* The weight of a node, or its slots; 0 while it takes no keys. */
uint64_t shares_weight(const struct ring_spec *spec, uint32_t node);

/* By node, its part of the sum of all weights; freed with mem_free. */
double *shares_wanted(const struct ring_spec *spec);

/*
 * By node, its part of all keys: exact (true) where the layout has arcs, else by random keys.
 */
bool shares_measure(const struct ring *ring, uint32_t node_count, double *shares);

/*
 * Whether a ring of this layout may have more points, and so more equal parts: by vnodes, or
 * because a node has points for each unit of its own weight, however large the others are.
 */
bool shares_can_have_more_points(enum ring_layout layout);

/* The greatest common divisor of two weights. */
uint64_t shares_common_divisor(uint64_t a, uint64_t b);

#endif
