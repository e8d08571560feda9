/*
 * A hash table that finds the lines of an in-memory manifest by file name.
 *
 * Unlike collections/key_table.h, this table stores the hash of the name with each line number. It
 * can therefore grow, and skip colliding entries, without reading any names. In a manifest of a
 * million lines, reading a name would cost two cache misses. Zero-initialize the struct before use.
 */
#ifndef ENGINE_CKCHECK_SCAN_NAME_INDEX_H
#define ENGINE_CKCHECK_SCAN_NAME_INDEX_H

#include <stddef.h>
#include <stdint.h>

#include "base/span.h"

struct name_index {
	size_t count; /* distinct names */
	size_t slot_count; /* private, like slots; a power of two */
	struct name_slot {
		uint32_t hash;
		uint32_t number; /* index of the line + 1, or 0 for an empty slot */
	} *slots;
};

/* Return the name of the line with this index. */
typedef struct span name_index_fn(const void *lines, size_t index);

/* Return the index + 1 of the line with this name, or 0 if there is none. */
uint32_t name_index_find(const struct name_index *names, name_index_fn *name_of, const void *lines,
			 struct span name);

/*
 * Return the place that holds the index + 1 of the line with this name. If the place holds 0, the
 * name is new, and the caller must fill it in before the next call.
 */
uint32_t *name_index_add(struct name_index *names, name_index_fn *name_of, const void *lines,
			 struct span name);

/* Free the index and leave it empty. */
void name_index_release(struct name_index *names);

#endif
