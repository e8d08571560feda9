/*
 * MD5 (RFC 1321) of many texts at once: short keys, as rings of the ketama kind need it, and the
 * blocks of PAR2. For files use codec/digest/digest; for security use something else.
 */
#ifndef CODEC_HASH_MD5_H
#define CODEC_HASH_MD5_H

#include <stddef.h>
#include <stdint.h>

#include "base/span.h"

/* The result as four words, each read from its four bytes little-endian. */
struct md5 {
	uint32_t words[4];
};

struct md5 md5(struct span bytes);

/* Adds whole blocks of 64 bytes to a state. */
void md5_add_blocks(uint32_t state[static 4], const uint8_t *blocks, size_t count);

/*
 * results[i] is that of keys[i], for any lengths; fastest where they are at most MD5_SHORT_BYTES.
 */
void md5_batch(const struct span *keys, size_t count, struct md5 *results);

enum {
	MD5_SHORT_BYTES = 55, /* one block with its padding */
	MD5_ROWS = 32
};

/*
 * MD5_ROWS long texts of equal length at once, a piece of each at a time: begin, then add pieces
 * whose size is a multiple of 64, then end with the last piece, of any size, which leaves the
 * results in states. size_all is the length of a whole text.
 */
void md5_rows_begin(struct md5 states[static MD5_ROWS]);
void md5_rows_add(struct md5 states[static MD5_ROWS], const char *const *rows, size_t size);
void md5_rows_end(struct md5 states[static MD5_ROWS], const char *const *rows, size_t size,
		  uint64_t size_all);

#endif
