/*
 * Computes each node's fair share of the keys (its part of the total weight) and the share that the
 * ring actually gives it. Shares are fractions from 0 to 1.
 */
#ifndef HASHRING_PLACEMENT_SHARES_H
#define HASHRING_PLACEMENT_SHARES_H

#include <stdint.h>

#include "core/ring/ring.h"
#include "core/ring/spec.h"

#define SHARES_BUSY_LOAD 1.25 /* a node with a higher load is reported as busy */

/*
 * Return a node's effective weight: its slot count in layout redis, otherwise its weight, or 0 if
 * the node is not up.
 */
uint64_t shares_weight(const struct ring_spec *spec, uint32_t node);

/*
 * Return each node's fair share, which is its effective weight divided by the total. The caller
 * frees the array with mem_free.
 */
double *shares_wanted(const struct ring_spec *spec);

/*
 * Store each node's actual share of all replicas in shares, which has node_count elements. Return
 * true if the shares were computed exactly from arcs, or false if they were estimated from random
 * keys.
 */
bool shares_measure(const struct ring *ring, uint32_t node_count, double *shares);

/* Log a warning if the result of shares_measure may not hold for real keys. */
void shares_warn_if_unreliable(const struct ring *ring);

/* Return share divided by wanted, the fair share, or 0 if that is 0. */
double shares_load(double share, double wanted);

/*
 * Return true if the layout can be made more even by adding points, either through vnodes or by
 * scaling up all weights.
 */
bool shares_can_have_more_points(enum ring_layout layout);

/* Return the greatest common divisor of a and b. */
uint64_t shares_common_divisor(uint64_t a, uint64_t b);

#endif
