/*
 * Computes SHA-1 with scalar code, instantiated from the template in sha1_lanes.h.
 */
#include "codec/hash/sha1.h"

#include <string.h>

#include "codec/hash/hash_block.h"

#define WORD uint32_t
#include "codec/hash/sha1_lanes.h"

#include "base/banned.h"

void sha1_add_blocks(uint32_t state[static 5], const uint8_t *blocks, size_t count)
{
	for (; count > 0; count--, blocks += HASH_BLOCK_BYTES) {
		uint32_t words[16];

		hash_block_words(blocks, words);
		sha1_block(state, words);
	}
}

void sha1(struct span text, uint32_t words[static 5])
{
	static const uint32_t start[] = { 0x67452301, 0xefcdab89, 0x98badcfe, 0x10325476,
					  0xc3d2e1f0 };
	size_t whole = text.len / HASH_BLOCK_BYTES;
	struct span rest = span_from(text, whole * HASH_BLOCK_BYTES);
	uint8_t last[2 * HASH_BLOCK_BYTES];

	memcpy(words, start, sizeof(start));
	if (whole > 0)
		sha1_add_blocks(words, (const uint8_t *)text.data, whole);
	sha1_add_blocks(words, last,
			hash_block_last(rest, text.len, /* is_big_endian */ true, last));
}
