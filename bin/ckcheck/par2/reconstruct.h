/*
 * Reed-Solomon erasure decoding for PAR2: computes the lost blocks from the surviving blocks and
 * the recovery blocks.
 */
#ifndef CKCHECK_PAR2_RECONSTRUCT_H
#define CKCHECK_PAR2_RECONSTRUCT_H

#include "base/err.h"
#include "bin/ckcheck/par2/blocks.h"

/*
 * Compute the lost blocks with `jobs` threads (0: one per processor), and write them to fd,
 * concatenated in slice order. If fd is negative, only check whether the recovery blocks suffice.
 * Otherwise fd must be seekable, and b->lost must not be 0. Each block is padded to the slice size,
 * and the first is written at offset 0.
 *
 * Return 0, -ENODATA if there are too few usable recovery blocks, -EAGAIN if the result fails its
 * checksums because a file changed, or another negative errno.
 */
[[nodiscard]] int reconstruct_blocks(const struct blocks *b, int fd, uint64_t jobs,
				     struct err *err);

#endif
