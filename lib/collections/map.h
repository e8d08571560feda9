/*
 * A hash map from byte strings to 64-bit numbers. Keys are copied. Walking it gives the entries in
 * the order of insertion, so that output never depends on the hash.
 *
 *	struct map names;
 *	map_init(&names, seed);
 *	if (map_add(&names, key, index))
 *		...it was new...
 *	map_release(&names);
 */
#ifndef COLLECTIONS_MAP_H
#define COLLECTIONS_MAP_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/span.h"
#include "collections/key_table.h"

struct map_entry {
	struct span key; /* owned by the map, with a NUL behind it */
	uint64_t value;
};

struct map {
	struct map_entry *entries; /* `count` of them, oldest first */
	size_t count;
	size_t entries_cap; /* private, as what follows */
	struct key_table table;
};

/*
 * The seed makes collisions unpredictable; where keys come from trusted input it may be a constant.
 */
void map_init(struct map *m, uint64_t seed);
void map_release(struct map *m);

/* Adds key; false (and nothing changes) when it is there already. */
bool map_add(struct map *m, struct span key, uint64_t value);

/*
 * The value of key, to be read or changed in place until the next map_add; NULL where it is not
 * there.
 */
uint64_t *map_find(const struct map *m, struct span key);

#endif
