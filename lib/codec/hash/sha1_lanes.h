/*
 * A template for the SHA-1 compression function (RFC 3174). The including file defines the type
 * WORD: either uint32_t to hash one message, or a GCC vector of 32-bit words to hash a separate
 * message in each SIMD lane (element).
 */
#include <stdint.h>

/* These are macros because WORD depends on the including file. */
#define ROTATE(x, by) ((x) << (by) | (x) >> (32 - (by)))
#define ROUNDS(from, to, mix, constant) \
	_Pragma("GCC unroll 20") for (unsigned i = from; i < (to); i++) \
	{ \
		WORD next = ROTATE(a, 5) + (mix) + e + w[i % 16] + (constant); \
\
		if (i < 64) /* expand the word for round i + 16 */ \
			w[i % 16] = ROTATE(w[(i + 13) % 16] ^ w[(i + 8) % 16] ^ w[(i + 2) % 16] ^ \
						   w[i % 16], \
					   1); \
		e = d; \
		d = c; \
		c = ROTATE(b, 30); \
		b = a; \
		a = next; \
	}

/* Compress a block into state. block[w] holds word w of every lane. */
static inline void sha1_block(WORD state[static 5], const WORD block[static 16])
{
	WORD a = state[0], b = state[1], c = state[2], d = state[3], e = state[4], w[16];

#pragma GCC unroll 16
	for (unsigned i = 0; i < 16; i++)
		w[i] = block[i];
	ROUNDS(0, 20, d ^ (b & (c ^ d)), 0x5a827999)
	ROUNDS(20, 40, b ^ c ^ d, 0x6ed9eba1)
	ROUNDS(40, 60, (b & c) | (d & (b | c)), 0x8f1bbcdc)
	ROUNDS(60, 80, b ^ c ^ d, 0xca62c1d6)
	state[0] += a;
	state[1] += b;
	state[2] += c;
	state[3] += d;
	state[4] += e;
}

#undef ROTATE
#undef ROUNDS
