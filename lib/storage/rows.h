/*
 * Rows of bytes by number, in a file that the processes of one host share. One process writes at a
 * time, and its changes appear all at once or not at all; readers see the file as it was before.
 *
 *	rows_begin(rows, ROWS_WRITE, &err);
 *	rows_put(rows, 7, bytes, &err);
 *	rows_commit(rows, &err);                        on disk when it returns
 *	rows_end(rows);
 */
#ifndef STORAGE_ROWS_H
#define STORAGE_ROWS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/span.h"

struct rows;

struct rows_config {
	const char *path;
	uint64_t timeout_ms; /* that a writer waits for others */
	bool may_replace; /* a file that is lost, by an empty one */
};

/*
 * What storage/shared_file refuses; -EPROTO for a file of another version. Here and below -EBADMSG
 * says that the file is damaged: each row has a sum.
 */
int rows_open(struct rows **out, const struct rows_config *config, struct err *err)
	__attribute__((warn_unused_result));
void rows_free(struct rows *rows); /* NULL is fine */

enum rows_mode {
	ROWS_READ,
	ROWS_WRITE, /* what is committed is on disk, and all that came before it */
	ROWS_WRITE_NO_SYNC /* a power cut may take the last ones back; no call can */
};

/*
 * -EBUSY: other processes wrote for longer than timeout_ms. -ESTALE: a file of the store was
 * removed while it was open, and its content is void. -ENOSPC, here and in all calls up to the
 * commit: the disk is full and the transaction has not happened.
 */
int rows_begin(struct rows *rows, enum rows_mode mode, struct err *err)
	__attribute__((warn_unused_result));
void rows_end(struct rows *rows); /* takes back what was not committed */
int rows_commit(struct rows *rows, struct err *err) __attribute__((warn_unused_result));

/* Whether the last transaction to write was a loose one. */
bool rows_is_unsynced(const struct rows *rows);

/*
 * The file beside the rows, for a few bytes about the last commit. They are written after it, so no
 * process reads them before it. -1: there is none.
 */
int rows_marker_fd(const struct rows *rows);

/*
 * Call it before a write that only adds so many bytes. -ENOSPC: what is left of the disk is kept
 * for writes that delete.
 */
int rows_reserve_space(struct rows *rows, uint64_t bytes, struct err *err)
	__attribute__((warn_unused_result));

/* Calls `each` with the rows from first to last, in order; it may not use them otherwise. */
typedef void rows_fn(void *arg, int64_t id, struct span bytes);
int rows_read(struct rows *rows, int64_t first, int64_t last, rows_fn *each, void *arg,
	      struct err *err) __attribute__((warn_unused_result));

/* Adds the bytes of a row to `out`; of one that is missing, nothing. */
int rows_get(struct rows *rows, int64_t id, struct buf *out, struct err *err)
	__attribute__((warn_unused_result));

int rows_put(struct rows *rows, int64_t id, struct span bytes, struct err *err)
	__attribute__((warn_unused_result));
int rows_delete(struct rows *rows, int64_t first, int64_t last, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Waits until another process has written since the last call, or the time is over. True: wake_fd
 * can be read (-1: there is none).
 */
bool rows_wait(struct rows *rows, uint64_t timeout_ms, int wake_fd);

#endif
