/*
 * Finds the unused pages in the SQLite database of a local: store, and gives their disk blocks back
 * to the file system.
 *
 * The module reads the database file directly. The caller must therefore hold the write lock, and
 * must have completed a checkpoint under that lock. No reader then has an older snapshot, in which
 * such a page may still be in use.
 */
#ifndef STORAGE_FREE_PAGES_H
#define STORAGE_FREE_PAGES_H

#include <stdint.h>

#include "base/err.h"

struct free_pages {
	uint32_t page_count; /* of the whole database */
	uint32_t free_count;
	uint8_t *bits; /* private */
};

/*
 * Read the list of free pages. Return 0, -EBADMSG if the list is damaged, or another negative
 * errno. *out must be released even after a failure.
 */
[[nodiscard]] int free_pages_read(struct free_pages *out, int fd, struct err *err);
void free_pages_release(struct free_pages *pages);

/* Return whether the page with this number is free, and its contents have no meaning. */
bool free_pages_has(const struct free_pages *pages, uint32_t number);

/*
 * Punch holes where such pages fill whole blocks, from the byte at *offset on. Return 0 at the end
 * of the file, or a negative errno. At deadline_ms, return 1 and set *offset for the next call.
 */
[[nodiscard]] int free_pages_punch(const struct free_pages *pages, int fd, uint64_t *offset,
				   uint64_t deadline_ms, struct err *err);

#endif
