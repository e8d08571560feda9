/*
 * What moves from which node to which, summed up by pairs of nodes.
 */
#ifndef HASHRING_CHANGE_MOVES_H
#define HASHRING_CHANGE_MOVES_H

#include <stdint.h>

#include "collections/map.h"

struct move {
	uint32_t from, to; /* indices in the old ring and in the new one */
	double share; /* of the circle */
	uint64_t keys, bytes;
};

struct moves {
	struct move *items;
	size_t count;
	struct map index; /* private: from a pair to its place in items */
	size_t cap; /* private */
};

void moves_init(struct moves *m);
void moves_release(struct moves *m);

/* The sums of a pair, all 0 at first; valid until the next call. */
struct move *moves_of(struct moves *m, uint32_t from, uint32_t to);

/* In the order of the old nodes, then of the new ones. No moves_of afterwards. */
void moves_sort(struct moves *m);

#endif
