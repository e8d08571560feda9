/*
 * Writes the original contents of the files of a PAR2 set, from the blocks that were located and
 * the blocks that are computed from the recovery data.
 */
#ifndef CKCHECK_PAR2_REBUILD_H
#define CKCHECK_PAR2_REBUILD_H

#include "base/err.h"
#include "os/fs/file.h"
#include "bin/ckcheck/par2/blocks.h"

/* All fields are private. */
struct rebuild {
	const struct blocks *blocks;
	struct file_replace reconstructed; /* the lost blocks, concatenated; never committed */
	size_t *lost_index; /* for each lost slice, its index in `reconstructed` */
	char *piece;
};

/* Prepare to rebuild files. `blocks` must outlive `r`. */
void rebuild_init(struct rebuild *r, const struct blocks *blocks);
void rebuild_release(struct rebuild *r);

/*
 * Compute the lost blocks, of which there must be some, into a temporary file in `directory`. If
 * that is NULL, only check whether the recovery blocks suffice. Call this at most once. Return 0 or
 * a negative errno, as reconstruct_blocks does.
 */
[[nodiscard]] int rebuild_solve(struct rebuild *r, const char *directory, uint64_t jobs,
				struct err *err);

/*
 * Append the contents of the set's file with index `file` to fd. If the file has lost blocks,
 * rebuild_solve must have succeeded. Return 0, -EAGAIN if a source has changed, or another negative
 * errno.
 */
[[nodiscard]] int rebuild_write(struct rebuild *r, size_t file, int fd, struct err *err);

/*
 * Like rebuild_write, but write only the lost blocks and corrected bytes, at their offsets in fd.
 * The other blocks must already be in place.
 */
[[nodiscard]] int rebuild_patch(struct rebuild *r, size_t file, int fd);

#endif
