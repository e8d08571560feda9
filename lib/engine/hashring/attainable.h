/*
 * Computes how closely any placement of replicas could follow the weights of a ring.
 *
 * A node holds at most one replica of a key. If replicas are spread, a zone gets a second replica
 * only after every zone has one. Both rules can make the fair shares unattainable: with three
 * replicas in three zones, each zone holds a third of the data, whatever its weight.
 */
#ifndef ENGINE_HASHRING_ATTAINABLE_H
#define ENGINE_HASHRING_ATTAINABLE_H

#include "engine/hashring/loaded_ring.h"

/*
 * Return each node's share of all replicas in the most even placement that obeys both rules. With
 * one replica, these are the fair shares. The caller frees the array with mem_free.
 */
double *attainable_shares(const struct loaded_ring *loaded);

#endif
