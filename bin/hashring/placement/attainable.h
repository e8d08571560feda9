/*
 * Computes the best balance that any placement of replicas could reach on a ring. Ideally, each
 * node's share of the data is proportional to its weight; this is its fair share.
 *
 * Two rules can make the fair shares unattainable. A node holds at most one replica of a key. With
 * --spread, a zone gets a second replica of a key only after every zone has one. For example, with
 * three replicas in three zones, each zone holds a third of the data, whatever its weight.
 */
#ifndef HASHRING_PLACEMENT_ATTAINABLE_H
#define HASHRING_PLACEMENT_ATTAINABLE_H

#include "bin/hashring/placement/loaded_ring.h"

/*
 * Return each node's share of all replicas in the most even placement that obeys both rules. With
 * one replica, these are the fair shares. The caller frees the array with mem_free.
 */
double *attainable_shares(const struct loaded_ring *loaded);

#endif
