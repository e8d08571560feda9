/*
 * Verifies SQLite's WAL index, the shared memory in PATH-shm that says which frame of the WAL holds
 * the current version of a page. Only its header has a checksum. Damage to the rest makes SQLite
 * read an old version of a page, which the page's own checksum cannot reveal.
 *
 * The index is derived from the WAL, so a damaged one is rebuilt rather than reported.
 */
#ifndef STORAGE_PAGE_INDEX_H
#define STORAGE_PAGE_INDEX_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct sqlite3_file;
struct page_index_block;

/* A private copy of what the index must contain. A zeroed structure is empty. */
struct page_index {
	struct page_index_block *blocks;
	size_t block_cap;
	uint32_t frame_count;
	uint32_t copied_count; /* frames that are known to be in the database file too */
	uint64_t salt; /* changes whenever the WAL starts over */
};

void page_index_release(struct page_index *index);

/*
 * Compare the shared index with the WAL. db and wal are files of the underlying VFS, and the caller
 * holds a read lock. Return an SQLite result code. SQLITE_BUSY means that the transaction must
 * start again, either because the index was changing or because it has been marked for rebuilding.
 */
int page_index_verify(struct page_index *index, struct sqlite3_file *db, struct sqlite3_file *wal);

/* Return the number of committed frames in the WAL. The caller holds the write lock. */
uint32_t page_index_frame_count(struct sqlite3_file *db);

/* Return whether the WAL's checksums have the other byte order. The caller holds the write lock. */
bool page_index_is_swapped(struct sqlite3_file *db);

#endif
