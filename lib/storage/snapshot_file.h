/*
 * Snapshots on disk: one file each, DIR/snapshot.INDEX, of packed pieces with a sum over each. What
 * has that name is whole; one that is being written or received has another name.
 *
 *	r = snapshot_write_open(&w, dir, index);
 *	r = snapshot_write(&w, bytes);                  // many times
 *	r = snapshot_write_end(&w);                     // synced, and the name is there
 *	snapshot_write_release(&w);                     // removes what did not end
 *
 *	r = snapshot_read_open(&s, path);
 *	while ((r = snapshot_read(&s, &buf)) > 0)       // pieces as they were written
 *		...
 *	snapshot_read_release(&s);
 *
 * Writing and reading may run on any thread, one at a time. A peer gets the file as it is, in
 * chunks from any offset on (fd_read_at), and writes it to snapshot_part_path.
 */
#ifndef STORAGE_SNAPSHOT_FILE_H
#define STORAGE_SNAPSHOT_FILE_H

#include <stdint.h>

#include "base/buf.h"
#include "base/span.h"

enum {
	SNAPSHOT_PIECE_BYTES = 4 << 20 /* the largest piece */
};

struct snapshot_writer {
	int fd; /* private, as all that follows */
	char *dir;
	uint64_t index, size;
	uint32_t number;
	struct buf packed;
};

#define SNAPSHOT_WRITER_INIT \
	{ \
		.fd = -1 \
	}

int snapshot_write_open(struct snapshot_writer *w, const char *dir, uint64_t index)
	__attribute__((warn_unused_result));
int snapshot_write(struct snapshot_writer *w, struct span piece)
	__attribute__((warn_unused_result));
int snapshot_write_end(struct snapshot_writer *w) __attribute__((warn_unused_result));
void snapshot_write_release(struct snapshot_writer *w);

struct snapshot_reader {
	int fd; /* private, as all that follows */
	uint64_t index, offset;
	uint32_t number;
	struct buf packed;
};

int snapshot_read_open(struct snapshot_reader *s, const char *path)
	__attribute__((warn_unused_result));

/* Replaces what is in buf by the next piece: 1, or 0 at the end, or -EBADMSG for damage. */
int snapshot_read(struct snapshot_reader *s, struct buf *out) __attribute__((warn_unused_result));
void snapshot_read_release(struct snapshot_reader *s);

/*
 * Return the index of the newest snapshot below the given index (UINT64_MAX: no limit), or 0 if
 * there is none. If dir cannot be listed completely, log a warning and use the entries seen.
 */
uint64_t snapshot_find(const char *dir, uint64_t below);

/* Removes all below an index, and what was never finished. */
void snapshot_clean(const char *dir, uint64_t below);

/* Removes what a process that is gone did not finish writing. What came from others stays. */
void snapshot_sweep(const char *dir);

/* Freed with mem_free: the file of a snapshot, and of one that is being received. */
char *snapshot_path(const char *dir, uint64_t index);
char *snapshot_part_path(const char *dir, uint64_t index);

/* Gives a received file its name, synced. */
int snapshot_accept(const char *dir, uint64_t index) __attribute__((warn_unused_result));

#endif
