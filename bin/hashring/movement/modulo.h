/*
 * Computes the fraction of keys that a change of nodes would move if keys were placed by plain
 * modulo hashing (the layout "modulo"). This is the baseline against which consistent hashing is
 * compared.
 */
#ifndef HASHRING_MOVEMENT_MODULO_H
#define HASHRING_MOVEMENT_MODULO_H

#include "core/ring/spec.h"

/*
 * Return the fraction of keys, from 0 to 1, that would move from old to new. The result is exact,
 * and ignores the rings' own layouts. Each ring must have a node that receives keys.
 */
double modulo_moved(const struct ring_spec *old, const struct ring_spec *new);

#endif
