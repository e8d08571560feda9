/*
 * A table that sums up the data that moves when one ring replaces another. It has one entry for
 * each route: the node to copy from, the node to copy to, and the node that drops its replica.
 */
#ifndef HASHRING_MOVEMENT_MOVES_H
#define HASHRING_MOVEMENT_MOVES_H

#include <stdint.h>

#include "collections/map.h"

/* The nodes involved in moving one replica. With one replica per key, drop equals from. */
struct ring_route {
	uint32_t from; /* index in the old ring of the node to copy from */
	uint32_t to; /* index in the new ring of the node that gains the replica */
	uint32_t drop; /* index in the old ring of the node that no longer needs its replica */
};

struct ring_move {
	struct ring_route route;
	double share; /* fraction of all replicas */
	uint64_t keys, bytes; /* number and total size of the keys that move */
};

struct moves {
	struct ring_move *items;
	size_t count;
	struct map index; /* private: maps a route to its index in items */
	size_t cap; /* private */
};

/* Initialize an empty table. Release it with moves_release. */
void moves_init(struct moves *m);
void moves_release(struct moves *m);

/*
 * Return the totals for a route, creating them as zero if necessary. The pointer is valid
 * until the next call.
 */
struct ring_move *moves_of(struct moves *m, const struct ring_route *route);

/* Sort the items by from, to and drop. moves_of must not be called afterwards. */
void moves_sort(struct moves *m);

#endif
