/*
 * gzip in memory, for pieces that fit there. What comes out of gz_compress is what gzip(1) reads.
 */
#ifndef CODEC_ARCHIVE_GZ_H
#define CODEC_ARCHIVE_GZ_H

#include "base/buf.h"
#include "base/span.h"

/*
 * Appends the packed bytes, quickly rather than small. -EMSGSIZE where the buffer has no room for
 * the worst case, which is a little more than the input.
 */
int gz_compress(struct span bytes, struct buf *out) __attribute__((warn_unused_result));

/*
 * Appends exactly `size` bytes, as many as were packed; -EBADMSG where the input is damaged or
 * holds another number of them.
 */
int gz_decompress(struct span packed, size_t size, struct buf *out)
	__attribute__((warn_unused_result));

/*
 * The same where the size is not known: all members, up to the cap of out. Zeros behind them are
 * padding, as for gzip -d.
 */
int gz_decompress_all(struct span packed, struct buf *out) __attribute__((warn_unused_result));

#endif
