/*
 * The file of a local: store: a transactional, ordered table of byte strings that the processes of
 * one host share. One process writes at a time, commits are atomic, and readers see a consistent
 * snapshot.
 *
 *	rows_begin(rows, ROWS_WRITE, &err);
 *	rows_set(rows, key, value, &err);
 *	rows_commit(rows, &err);	// durable when it returns
 *	rows_end(rows);
 *
 * Functions return 0 or a negative errno. -ENOSPC means that the disk is full and the transaction
 * had no effect. -EBADMSG means that a page is damaged or that commits are missing. A power failure
 * that undoes unsynced commits is not damage. No call returns damaged or outdated data, so callers
 * need no checksums of their own.
 */
#ifndef STORAGE_ROWS_H
#define STORAGE_ROWS_H

#include <stdint.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/span.h"
#include "storage/commit_mark.h"

struct rows;

struct rows_config {
	const char *path;
	uint64_t timeout_ms; /* how long a writer waits for other writers */
	bool may_replace; /* create an empty file if the old one was lost */
	/*
	 * Read a damaged file even if commits are missing. The rows may then be outdated, and need
	 * not be from the same commit. Only ROWS_READ is allowed.
	 */
	bool is_salvage;
	bool is_exclusive; /* the caller holds the lock of storage/replacement */
};

/*
 * Open or create the file. Return an error of sqlite_library_load or shared_file_find, or -EPROTO
 * if the file belongs to another version or program.
 */
[[nodiscard]] int rows_open(struct rows **out, const struct rows_config *config, struct err *err);
void rows_free(struct rows *rows); /* NULL is accepted */

enum rows_mode {
	ROWS_READ,
	ROWS_WRITE, /* a commit that changes a row is durable, as are all earlier ones */
	ROWS_WRITE_NO_SYNC /* only a power failure can undo the latest commits */
};

/*
 * Begin a transaction. Transactions do not nest. The errors include:
 *
 * - -EBUSY if other writers blocked it for more than timeout_ms. ROWS_WRITE_NO_SYNC waits longer
 *   while other writers keep committing.
 * - -EBADMSG if commits are missing.
 * - -ESTALE if the file or an auxiliary file (PATH-wal, PATH-shm or PATH-made) was removed or
 *   replaced since rows_open, which invalidates the contents. This may go unnoticed for up to
 *   100 ms.
 */
[[nodiscard]] int rows_begin(struct rows *rows, enum rows_mode mode, struct err *err);
void rows_end(struct rows *rows); /* rolls back unless the transaction was committed */
[[nodiscard]] int rows_commit(struct rows *rows, struct err *err);

/*
 * Raise the floor, a number that is kept in the marker file and so outlives a lost or damaged file.
 * It is written with the next commit that changes a row, but is not synced.
 */
void rows_raise_floor(struct rows *rows, uint64_t floor);

/*
 * Set the identity, from 1 to INT64_MAX, which is kept like the floor. A caller that also keeps it
 * in a row can detect that the file was exchanged for another.
 */
void rows_set_identity(struct rows *rows, uint64_t identity);

/*
 * Read the mark with the floor and the identity that were written. Each is 0 if it is unknown, and
 * the identity also if the file has been recreated. Return 0 or a negative errno.
 */
[[nodiscard]] int rows_read_mark(const struct rows *rows, struct commit_mark *out, struct err *err);

/* Read every page that is in use. Return -EBADMSG if any is damaged. */
[[nodiscard]] int rows_verify(struct rows *rows, struct err *err);

/* Return the version of SQLite, such as "3.40.1". */
const char *rows_library_version(void);

/*
 * Check for space before a write that only adds `bytes` of data. Return -ENOSPC if the remaining
 * space must be kept for writes that delete data.
 */
[[nodiscard]] int rows_reserve_space(struct rows *rows, uint64_t bytes, struct err *err);

/* --- Disk space. No transaction may be in progress. */

/*
 * Prepare for a small deletion on a full disk. If the write-ahead log is due to be copied into the
 * database, but the database cannot grow, let it have the log's spare blocks.
 */
void rows_make_room(struct rows *rows);

/*
 * Give some of the space of deleted rows back to the file system, in one short transaction. Start
 * with *position 0. Return 1 if another call is needed, 0 at the end, or -EAGAIN if a reader may
 * still need that space. This process must have no other handle for the same file.
 */
[[nodiscard]] int rows_shrink(struct rows *rows, uint64_t *position, struct err *err);

/* --- Rows, which are ordered by key as by span_compare. Keys must not be empty. */

struct rows_entry {
	struct span key, value;
};

enum rows_direction {
	ROWS_FORWARD, /* ascending, from the first row at or after the key */
	ROWS_BACKWARD /* descending, from the last row before the key */
};

/*
 * Start a scan, and return 1 and its first row, or 0 if there is none. The scan ends, and *out
 * becomes invalid, when another scan starts, a row is changed, or the transaction ends. *out must
 * therefore not be an argument of those calls.
 */
[[nodiscard]] int rows_seek(struct rows *rows, struct span key, enum rows_direction direction,
			    struct rows_entry *out, struct err *err);

/* Continue a scan whose last call returned 1. Return 1 and the next row, or 0 at the end. */
[[nodiscard]] int rows_next(struct rows *rows, struct rows_entry *out, struct err *err);

/* Insert or replace a row. Large values slow down every search; put them in blobs. */
[[nodiscard]] int rows_set(struct rows *rows, struct span key, struct span value, struct err *err);

/* Delete a row, if it exists. */
[[nodiscard]] int rows_remove(struct rows *rows, struct span key, struct err *err);

/* --- Blobs, which are identified by number. Using them does not end a scan. */

/* Append the contents of a blob to `out`. A missing blob appends nothing and is not an error. */
[[nodiscard]] int rows_get(struct rows *rows, int64_t id, struct buf *out, struct err *err);

/* Insert or replace a blob. */
[[nodiscard]] int rows_put(struct rows *rows, int64_t id, struct span bytes, struct err *err);

/* Delete a blob, if it exists. */
[[nodiscard]] int rows_delete(struct rows *rows, int64_t id, struct err *err);

/*
 * Wait until another process has committed since the previous call, timeout_ms has passed, or
 * wake_fd (-1 for none) is readable. The first call returns immediately. Later ones may return
 * early, and each waits at most one second. Return true if wake_fd is readable.
 */
bool rows_wait(struct rows *rows, uint64_t timeout_ms, int wake_fd);

#endif
