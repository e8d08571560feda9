/*
 * MD5 (RFC 1321), optimized for many inputs: the short keys of ketama-style hash rings, and the
 * blocks of PAR2. Use codec/digest/digest for files. MD5 is not collision-resistant, so do not use
 * it for security.
 */
#ifndef CODEC_HASH_MD5_H
#define CODEC_HASH_MD5_H

#include <stddef.h>
#include <stdint.h>

#include "base/span.h"

/* A digest as four words, each decoded from four little-endian bytes. */
struct md5 {
	uint32_t words[4];
};

/* Return the MD5 digest of bytes. */
struct md5 md5(struct span bytes);

/* Compress `count` 64-byte blocks into state. The caller initializes state and pads the input. */
void md5_add_blocks(uint32_t state[static 4], const uint8_t *blocks, size_t count);

/*
 * Set results[i] to the MD5 of keys[i]. Keys can have any length, but those of at most
 * MD5_SHORT_BYTES are fastest.
 */
void md5_batch(const struct span *keys, size_t count, struct md5 *results);

enum {
	MD5_SHORT_BYTES = 55, /* the longest input that fits in one padded block */
	MD5_ROWS = 32
};

/* Initialize the states for hashing MD5_ROWS long messages of equal length in parallel. */
void md5_rows_begin(struct md5 states[static MD5_ROWS]);

/*
 * Add the next `size` bytes of each message, from rows[0] to rows[MD5_ROWS - 1]. size must be a
 * multiple of 64.
 */
void md5_rows_add(struct md5 states[static MD5_ROWS], const char *const *rows, size_t size);

/*
 * Add the final `size` bytes (any number) of each message, and leave the digests in states.
 * size_all is the total length of one message.
 */
void md5_rows_end(struct md5 states[static MD5_ROWS], const char *const *rows, size_t size,
		  uint64_t size_all);

#endif
