/*
 * Finds the elements of the caller's array that have a given hash. Unlike collections/key_table.h,
 * it allows any number of elements with one key, and never looks at the array. The caller must
 * check each result, because only 32 bits of the hash are compared.
 *
 *	chains_add(&index, hash_of(things[index.count]));
 *	for (struct chains_cursor c = chains_find(&index, hash); chains_next(&c);)
 *		...things[c.place]...
 *	chains_release(&index);
 */
#ifndef COLLECTIONS_CHAINS_H
#define COLLECTIONS_CHAINS_H

#include <stddef.h>
#include <stdint.h>

/* A zeroed struct is an empty index. */
struct chains {
	size_t count; /* of the elements that were added or skipped */
	size_t cap, head_count; /* private, like the fields below */
	uint32_t *heads;
	struct chains_link *links;
};

struct chains_cursor {
	uint32_t place; /* the index of the element that chains_next has found */
	uint32_t key; /* private, like the fields below */
	uint32_t *found, *next;
	struct chains_link *links;
};

/* Add the element with the index c->count. Invalidates all cursors. */
void chains_add(struct chains *c, uint64_t hash);

/* Like chains_add, for an element that no search is to find. */
void chains_skip(struct chains *c);

/* Start a search, which visits the newest element first. */
struct chains_cursor chains_find(struct chains *c, uint64_t hash);

/* Advance to the next element, or return false if there is none. */
bool chains_next(struct chains_cursor *cursor);

/* Hide the element that chains_next has just found from all later searches. */
void chains_drop(struct chains_cursor *cursor);

/* Free the index and leave it empty. */
void chains_release(struct chains *c);

#endif
