/*
 * A template for the BLAKE3 compression function. It is compiled either for scalars or for SIMD
 * vectors, which hash a separate input in each lane (element). The including file defines:
 *
 *	WORD       a GCC vector of 32-bit words, or uint32_t
 *	ROTATE_16  optional: a rotation by 16 bits that is faster than two shifts
 *	ROTATE_8   the same for 8 bits; required if ROTATE_16 is defined
 */
#include <stdint.h>

#include "codec/accel/inline.h"

enum {
	BLAKE3_CHUNK_START = 1,
	BLAKE3_CHUNK_END = 2,
	BLAKE3_PARENT = 4,
	BLAKE3_ROOT = 8
};

static const uint32_t blake3_start[8] = { 0x6a09e667, 0xbb67ae85, 0x3c6ef372, 0xa54ff53a,
					  0x510e527f, 0x9b05688c, 0x1f83d9ab, 0x5be0cd19 };

/* The message schedule. Each round applies the specification's permutation once more. */
static const uint8_t blake3_order[7][16] = {
	{ 0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15 },
	{ 2, 6, 3, 10, 7, 0, 4, 13, 1, 11, 12, 5, 9, 14, 15, 8 },
	{ 3, 4, 10, 12, 13, 2, 7, 14, 6, 5, 9, 0, 11, 15, 8, 1 },
	{ 10, 7, 12, 9, 14, 3, 13, 15, 4, 0, 11, 2, 5, 8, 1, 6 },
	{ 12, 13, 9, 11, 15, 10, 14, 8, 7, 2, 5, 3, 0, 1, 6, 4 },
	{ 9, 14, 11, 5, 8, 12, 15, 1, 13, 3, 0, 10, 2, 6, 4, 7 },
	{ 11, 15, 5, 0, 1, 9, 8, 6, 14, 10, 2, 12, 3, 4, 7, 13 },
};

/* These are macros because WORD depends on the including file and shift counts must be constant. */
#define ROTATE(x, by) ((x) >> (by) | (x) << (32 - (by)))
#ifndef ROTATE_16
#define ROTATE_16(x) ROTATE(x, 16)
#define ROTATE_8(x) ROTATE(x, 8)
#endif

/*
 * The state fills all 16 registers of AVX2, and GCC then orders the instructions so that each waits
 * for the previous one. SETTLE keeps the order of the source, in which neighbors are independent.
 */
#if defined(LANES) && LANES == 8
#define SETTLE(x, place) __asm__ volatile("" : "+" place(x))
#else
#define SETTLE(x, place) (void)0
#endif

/* The words of column i of the state, or of its diagonal i if `slant` is 1. */
#define A v[i]
#define B v[4 + (i + slant) % 4]
#define C v[8 + (i + 2 * slant) % 4]
#define D v[12 + (i + 3 * slant) % 4]
#define SET_EACH(x, value) \
	_Pragma("GCC unroll 4") for (unsigned i = 0; i < 4; i++) \
	{ \
		(x) = (value); \
		SETTLE(x, "x"); \
	}

/* Apply the specification's function G to all columns or diagonals, with eight words of a block. */
INLINE void blake3_mix_four(WORD v[static 16], const WORD *block, const uint8_t *order,
			    unsigned slant)
{
	SETTLE(block, "r"); /* the block stays in memory */
	SET_EACH(A, A + block[order[2 * i]])
	SET_EACH(A, A + B)
	SET_EACH(D, ROTATE_16(D ^ A))
	SET_EACH(C, C + D)
	SET_EACH(B, B ^ C)
	SET_EACH(B, ROTATE(B, 12))
	SET_EACH(A, A + block[order[2 * i + 1]])
	SET_EACH(A, A + B)
	SET_EACH(D, ROTATE_8(D ^ A))
	SET_EACH(C, C + D)
	SET_EACH(B, B ^ C)
	SET_EACH(B, ROTATE(B, 7))
}

/*
 * Compress a block. On entry, v holds the chaining value, four IV words, the counter, the block
 * length and the flags. On return, v[0] to v[7] hold the new chaining value.
 */
INLINE void blake3_mix(WORD v[static 16], const WORD block[static 16])
{
#pragma GCC unroll 7
	for (unsigned r = 0; r < 7; r++) {
		blake3_mix_four(v, block, blake3_order[r], /* slant */ 0);
		blake3_mix_four(v, block, blake3_order[r] + 8, /* slant */ 1);
	}
#pragma GCC unroll 8
	for (unsigned i = 0; i < 8; i++)
		v[i] ^= v[i + 8];
}

#undef ROTATE
#undef ROTATE_16
#undef ROTATE_8
#undef SETTLE
#undef SET_EACH
#undef A
#undef B
#undef C
#undef D
