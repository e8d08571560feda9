/*
 * The blocks that MD5, SHA-1 and SHA-256 make of a text.
 */
#ifndef CODEC_HASH_HASH_BLOCK_H
#define CODEC_HASH_HASH_BLOCK_H

#include <stdbool.h>
#include <stdint.h>
#include <string.h>

#include "base/assert.h"
#include "base/span.h"

enum {
	HASH_BLOCK_BYTES = 64
};

static_assert(__BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__,
	      "numbers are copied as they lie in memory");

/*
 * The last one or two blocks of a text of `size` bytes, which end with its length (RFC 1321, 3.1
 * and 3.2; the SHAs write it big-endian): rest is what no block before them has. Gives back how
 * many they are.
 */
static inline size_t hash_block_last(struct span rest, uint64_t size, bool is_big_endian,
				     uint8_t blocks[static 2 * HASH_BLOCK_BYTES])
{
	size_t count = rest.len + 1 + sizeof(size) <= HASH_BLOCK_BYTES ? 1 : 2;
	uint64_t bits = is_big_endian ? __builtin_bswap64(size * 8) : size * 8;

	memset(blocks, 0, HASH_BLOCK_BYTES);
	if (count == 2)
		memset(blocks + HASH_BLOCK_BYTES, 0, HASH_BLOCK_BYTES);
	if (rest.len > 0)
		memcpy(blocks, rest.data, rest.len);
	blocks[rest.len] = 0x80;
	memcpy(blocks + count * HASH_BLOCK_BYTES - sizeof(bits), &bits, sizeof(bits));
	return count;
}

/* The words of a block as the SHAs read them. */
static inline void hash_block_words(const uint8_t block[static HASH_BLOCK_BYTES],
				    uint32_t words[static 16])
{
	for (size_t i = 0; i < 16; i++)
		words[i] = (uint32_t)block[4 * i] << 24 | (uint32_t)block[4 * i + 1] << 16 |
			   (uint32_t)block[4 * i + 2] << 8 | block[4 * i + 3];
}

#endif
