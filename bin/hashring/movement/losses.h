/*
 * Predicts the loads after the failure of each single node, without building a ring for each.
 *
 * In most layouts, a key has a fixed order of candidate nodes. The replica of a failed node goes to
 * its heir: the first candidate that has no replica, and whose zone has no other replica if they
 * are spread. One ring that lists the candidates therefore describes all failures.
 */
#ifndef HASHRING_MOVEMENT_LOSSES_H
#define HASHRING_MOVEMENT_LOSSES_H

#include <stddef.h>

#include "base/span.h"
#include "bin/hashring/placement/loaded_ring.h"
#include "bin/hashring/placement/zones.h"

struct losses;

/*
 * Start a prediction for loaded and its zones, which must outlive it. Return NULL if the ring's
 * keys do not fail over in order, or if it has no spare node.
 */
struct losses *losses_new(const struct loaded_ring *loaded, const struct zones *zones);
void losses_free(struct losses *l); /* accepts NULL */

/* Count at most INPUT_BATCH keys. */
void losses_add_keys(struct losses *l, const struct span *keys, size_t count);

/* Count the whole key space, as shares_measure does. */
void losses_add_all(struct losses *l);

/*
 * Return, for each node, the highest load of another node after its failure, or NAN if that cannot
 * be predicted. wanted has the fair shares before the failure. The caller frees the array with
 * mem_free.
 */
double *losses_highest_loads(const struct losses *l, const double *wanted);

#endif
