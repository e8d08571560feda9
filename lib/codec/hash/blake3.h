/*
 * BLAKE3 with its standard output of 32 bytes (O'Connor, Aumasson, Neves, Wilcox-O'Hearn, 2020),
 * over pieces. Debian has no C library of it.
 *
 *	struct blake3 *b = blake3_new();
 *	blake3_add(b, piece);
 *	blake3_end(b, bytes);            // and ready for the next one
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

/* What a chunk or a subtree of them comes to. */
struct blake3_value {
	uint32_t words[8];
};

struct blake3;

struct blake3 *blake3_new(void);
void blake3_add(struct blake3 *b, struct span bytes);
void blake3_end(struct blake3 *b, uint8_t result[static BLAKE3_BYTES]);

/*
 * A large text by several threads: the value of a part, on any of them, which is added in order.
 * The size of a part is a power of two from BLAKE3_PART_BYTES_MIN to _MAX, and offset, its place in
 * the text, a multiple of it. The last bytes of a text are no part: add them by blake3_add.
 */
struct blake3_value blake3_part(struct span bytes, uint64_t offset);
void blake3_add_part(struct blake3 *b, struct blake3_value part, size_t size);

void blake3_reset(struct blake3 *b);
void blake3_free(struct blake3 *b); /* NULL is fine */

#endif
