/*
 * Multiplies arrays of 16-bit words by constants in GF(2^16), for PAR2, using the affine
 * transformations of the x86 GFNI instructions.
 *
 * Multiplication by a constant is linear in the bits of a word. It can be written as four 8x8 bit
 * matrices, which map the word's low and high byte to those of the product. GF2P8AFFINEQB applies
 * one matrix to 64 bytes, so the low bytes of the words are kept in one register and the high bytes
 * in another.
 *
 * On x86-64 the Makefile compiles every *_gfni.c for GFNI and AVX-512. Call this kernel only if the
 * processor supports both.
 */
#include "core/erasure/gf16.h"

#ifdef __GFNI__

#include <immintrin.h>

enum {
	INPUTS = 32,
	OUTPUTS = 32,
	PAIRS = 4, /* register pairs per step */
	STEP = PAIRS * 128,
	TILE_STEPS = 1
};

struct step {
	__m512i low[PAIRS], high[PAIRS];
};

struct tables {
	long long low_to_low, high_to_low, low_to_high, high_to_high;
};

/*
 * Build the four 8x8 bit matrices that multiply a word by `factor`. Byte 7 - i of a matrix selects
 * the input bits of result bit i.
 */
static struct tables tables(uint16_t factor)
{
	const __m256i bit_of_byte = _mm256_set1_epi64x(0x0102040810204080);
	const __m512i bits =
		_mm512_setr_epi32(7, 6, 5, 4, 3, 2, 1, 0, 15, 14, 13, 12, 11, 10, 9, 8);
	/* The image of an input bit is factor * 2^bit. Each has a lane, in the order of `bits`. */
	__m512i images = _mm512_sllv_epi32(_mm512_set1_epi32(factor), bits);
	union {
		__m256i all;
		struct tables matrices;
	} t;

	/* Reduce them with x^16 = x^12 + x^3 + x + 1. Each round removes four excess bits. */
	static_assert(GF16_POLYNOMIAL == 0x1100b);
	for (unsigned round = 0; round < 4; round++) {
		const __m512i excess = _mm512_srli_epi32(images, 16);

		images ^= _mm512_slli_epi32(excess, 16) ^ _mm512_slli_epi32(excess, 12) ^
			  _mm512_slli_epi32(excess, 3) ^ _mm512_slli_epi32(excess, 1) ^ excess;
	}
	/* Their low bytes are the columns of matrices 0 and 1, their high bytes of 2 and 3. */
	t.all = _mm256_setr_m128i(_mm512_cvtepi32_epi8(images),
				  _mm512_cvtepi32_epi8(_mm512_srli_epi32(images, 8)));
	/* The instruction needs rows: applying the matrices to single bits transposes them. */
	t.all = _mm256_gf2p8affine_epi64_epi8(bit_of_byte, t.all, 0);
	return t.matrices;
}

static void split(const char *from, struct step *to)
{
	const __m512i order = _mm512_broadcast_i32x4(
		_mm_setr_epi8(0, 2, 4, 6, 8, 10, 12, 14, 1, 3, 5, 7, 9, 11, 13, 15));

#pragma GCC unroll 4
	for (unsigned i = 0; i < PAIRS; i++, from += 128) {
		__m512i first = _mm512_shuffle_epi8(_mm512_loadu_si512(from), order);
		__m512i second = _mm512_shuffle_epi8(_mm512_loadu_si512(from + 64), order);

		to->low[i] = _mm512_unpacklo_epi64(first, second);
		to->high[i] = _mm512_unpackhi_epi64(first, second);
	}
}

static __m512i times(__m512i bytes, long long matrix)
{
	return _mm512_gf2p8affine_epi64_epi8(bytes, _mm512_set1_epi64(matrix), 0);
}

/* Return a ^ b ^ c. 0x96 is the truth table of that expression. */
static __m512i sum_of(__m512i a, __m512i b, __m512i c)
{
	return _mm512_ternarylogic_epi64(a, b, c, 0x96);
}

/*
 * Multiply one step (PAIRS register pairs) of each of `count` inputs by its factor, and add the
 * products to `to`. Input n is input[n * TILE_STEPS], and t[n] holds the matrices of its factor.
 */
static void add_step(char *to, const struct step *input, const struct tables *t, size_t count)
{
	__m512i lows[PAIRS] = { 0 }, highs[PAIRS] = { 0 };

#pragma GCC unroll 8
	for (unsigned line = 0; line < STEP; line += 64)
		__builtin_prefetch(to + line);
	for (size_t n = 0; n < count; n++, input += TILE_STEPS, t++) {
#pragma GCC unroll 4
		for (unsigned i = 0; i < PAIRS; i++) {
			__m512i low = input->low[i], high = input->high[i];

			/* Keep both values in registers; the compiler would load each twice. */
			__asm__("" : "+v"(low), "+v"(high));
			lows[i] = sum_of(lows[i], times(low, t->low_to_low),
					 times(high, t->high_to_low));
			highs[i] = sum_of(highs[i], times(low, t->low_to_high),
					  times(high, t->high_to_high));
		}
	}
#pragma GCC unroll 4
	for (unsigned i = 0; i < PAIRS; i++, to += 128) {
		/* Interleave the low and high bytes into words again. */
		__m512i first = _mm512_unpacklo_epi8(lows[i], highs[i]);
		__m512i second = _mm512_unpackhi_epi8(lows[i], highs[i]);

		_mm512_storeu_si512(to, _mm512_loadu_si512(to) ^ first);
		_mm512_storeu_si512(to + 64, _mm512_loadu_si512(to + 64) ^ second);
	}
}

#define KERNEL gf16_add_gfni
#include "core/erasure/gf16_tiles.h"

#endif

#include "base/banned.h"
