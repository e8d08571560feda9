/*
 * Finds things by their keys, where each thing keeps its own: a hash table of places in the
 * caller's array. collections/map.h is simpler to use, and has a copy of each key.
 *
 *	static struct span name_of(const void *things, size_t place)
 *	...
 *	place = key_table_find(&table, name_of, things, name);
 *	if (place == KEY_TABLE_NONE && key_table_add(&table, name_of, things, name))
 *		things[table.count - 1] = ...         // before the next call
 *	key_table_release(&table);
 */
#ifndef COLLECTIONS_KEY_TABLE_H
#define COLLECTIONS_KEY_TABLE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/span.h"

#define KEY_TABLE_NONE SIZE_MAX

/* All zero is an empty one. */
struct key_table {
	uint64_t seed; /* makes collisions unpredictable, where keys come from strangers */
	size_t count; /* of things: their places are 0 to count - 1 */
	size_t slot_count; /* private, as what follows: a power of two */
	uint32_t *slots; /* place + 1; 0 is free */
};

/* The key of the thing at that place. */
typedef struct span key_table_fn(const void *things, size_t place);

/* The place of the thing with this key, or KEY_TABLE_NONE. */
size_t key_table_find(const struct key_table *t, key_table_fn *key_of, const void *things,
		      struct span key);

/* One more thing, which has this key. False (and nothing changes) where another one has it. */
bool key_table_add(struct key_table *t, key_table_fn *key_of, const void *things, struct span key);

/* The things stay the caller's. */
void key_table_release(struct key_table *t);

#endif
