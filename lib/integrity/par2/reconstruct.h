/*
 * Blocks that are lost, computed from the others and from recovery blocks.
 */
#ifndef INTEGRITY_PAR2_RECONSTRUCT_H
#define INTEGRITY_PAR2_RECONSTRUCT_H

#include "base/err.h"
#include "integrity/par2/blocks.h"

/*
 * Writes the lost blocks into fd one behind the other, in their order. -ENODATA where there are too
 * few recovery blocks, -EAGAIN where a file changed and they came out wrong. If fd is negative,
 * nothing is computed, and the result only says whether the recovery blocks suffice.
 */
int reconstruct_blocks(const struct blocks *b, int fd, uint64_t jobs, struct err *err)
	__attribute__((warn_unused_result));

#endif
