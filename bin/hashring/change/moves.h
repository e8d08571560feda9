/*
 * A table that totals the keys that move between each pair of nodes.
 */
#ifndef HASHRING_CHANGE_MOVES_H
#define HASHRING_CHANGE_MOVES_H

#include <stdint.h>

#include "collections/map.h"

struct move {
	uint32_t from, to; /* node indexes in the old and the new ring */
	double share; /* fraction of all keys */
	uint64_t keys, bytes; /* number and total size of the keys that move */
};

struct moves {
	struct move *items;
	size_t count;
	struct map index; /* private: maps a pair of nodes to its index in items */
	size_t cap; /* private */
};

/* Initialize an empty table. Release it with moves_release. */
void moves_init(struct moves *m);
void moves_release(struct moves *m);

/*
 * Return the totals for a pair of nodes, creating them as zero if necessary. The pointer is valid
 * until the next call.
 */
struct move *moves_of(struct moves *m, uint32_t from, uint32_t to);

/* Sort the items by old node and then by new node. moves_of must not be called afterwards. */
void moves_sort(struct moves *m);

#endif
