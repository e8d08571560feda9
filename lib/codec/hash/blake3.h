/*
 * Incremental BLAKE3 with the default 32-byte output (O'Connor, Aumasson, Neves and Wilcox-O'Hearn,
 * 2020). It is implemented here because Debian has no C library for it.
 *
 *	struct blake3 *b = blake3_new();
 *	blake3_add(b, piece);
 *	blake3_end(b, bytes);            // also resets b for the next message
 *	blake3_free(b);
 */
#ifndef CODEC_HASH_BLAKE3_H
#define CODEC_HASH_BLAKE3_H

#include <stdint.h>

#include "base/span.h"

enum {
	BLAKE3_BYTES = 32,
	BLAKE3_PART_BYTES_MIN = 64 << 10,
	BLAKE3_PART_BYTES_MAX = 512 << 10
};

/* The chaining value of a chunk or a subtree. */
struct blake3_value {
	uint32_t words[8];
};

struct blake3;

/* Create a hash state that uses the fastest available kernel. */
struct blake3 *blake3_new(void);

/* Add the next bytes of the message. */
void blake3_add(struct blake3 *b, struct span bytes);

/* Write the digest and reset b. */
void blake3_end(struct blake3 *b, uint8_t result[static BLAKE3_BYTES]);

/*
 * Return the chaining value of one part of a large message. Any thread can call this.
 *
 * The size of the part must be a power of two from BLAKE3_PART_BYTES_MIN to BLAKE3_PART_BYTES_MAX,
 * and its offset in the message must be a multiple of that size. The end of the message cannot be
 * hashed as a part; pass it to blake3_add.
 */
struct blake3_value blake3_part(struct span bytes, uint64_t offset);

/* Add the value of a part of `size` bytes. Parts must be added in order, before any blake3_add. */
void blake3_add_part(struct blake3 *b, struct blake3_value part, size_t size);

/* Discard the input added so far. */
void blake3_reset(struct blake3 *b);
void blake3_free(struct blake3 *b); /* b may be NULL */

#endif
