/*
 * Opens the SQLite database of a local: store in such a way that damage to its pages is detected.
 * The caller must load SQLite first (storage/sqlite_library).
 *
 * Every page has a checksum (storage/page_format), which is verified whenever the page is read from
 * the database file or from SQLite's write-ahead log (WAL). Reading a page beyond the end of a
 * truncated file fails too. The WAL index in PATH-shm is not checked, because it is only shared
 * memory, which the first connection rebuilds from the WAL.
 *
 * The checksums cannot reveal that the end of the WAL is missing. To detect that, the caller must
 * store a commit number in the first page with every commit (storage/commit_mark). Other programs
 * can read and checkpoint the database, but any page that they change then has a wrong checksum.
 */
#ifndef STORAGE_PAGE_FILE_H
#define STORAGE_PAGE_FILE_H

#include <stdint.h>

#include "base/err.h"

struct free_pages;
struct page_file;
struct sqlite3;

/* Create the state for one connection. Free it only after the connection has been closed. */
struct page_file *page_file_new(void);
void page_file_free(struct page_file *pages); /* NULL is accepted */

/* Open the connection, as sqlite3_open_v2 does. Return an SQLite result code. */
int page_file_open(struct page_file *pages, const char *path, int flags, struct sqlite3 **out);

/* Set the page layout of an empty database before its first write. Return an SQLite result code. */
int page_file_format(struct sqlite3 *db);

/*
 * Explain why an SQLite call failed, and forget the reason. Return -EBADMSG for a damaged page,
 * -EPROTO for a database without checksums, or 0 if this module did not cause the failure.
 */
[[nodiscard]] int page_file_last_error(struct page_file *pages, struct err *err);

/*
 * Keep the write lock of the current transaction beyond its end, until page_file_unlock. Readers
 * see the commit as usual, but no other process can write.
 */
void page_file_keep_lock(struct page_file *pages);
void page_file_unlock(struct page_file *pages);

/* Return the number of frames in the WAL. The caller holds the write lock. */
uint32_t page_file_frame_count(struct page_file *pages);

/* Return the bytes that a checkpoint would add to the database. The caller holds the write lock. */
uint64_t page_file_pending_growth(struct page_file *pages);

/* Give back the disk blocks behind the last frame of the WAL. The caller holds the write lock. */
void page_file_trim_wal(struct page_file *pages);

/*
 * Read these pages as zeros, until this is called with NULL. They may be holes, which have no
 * checksum. Only VACUUM needs this, because it reads every page that it overwrites.
 */
void page_file_ignore(struct page_file *pages, const struct free_pages *ignored);

/* Return whether this connection has synced the WAL since it last wrote to it. */
bool page_file_is_synced(const struct page_file *pages);

#endif
