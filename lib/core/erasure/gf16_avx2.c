/*
 * Multiplies arrays of 16-bit words by constants in GF(2^16), for PAR2, using table lookups with
 * AVX2.
 *
 * A word has four nibbles, and the product of each nibble has a low and a high byte. That gives
 * eight 16-byte lookup tables for PSHUFB. A register holds sixteen words, with their low bytes in
 * one half and their high bytes in the other half, so one PSHUFB uses two tables.
 *
 * A lookup can produce a byte that belongs in the other half of the register, such as the high byte
 * of the product of a word's low byte. These bytes are summed in a separate register, whose halves
 * are swapped only once, after all inputs.
 *
 * On x86-64 the Makefile compiles every *_avx2.c with -mavx2. Call this kernel only if the
 * processor supports AVX2.
 */
#include "core/erasure/gf16.h"

#ifdef __AVX2__

#include <immintrin.h>

enum {
	INPUTS = 16, /* inputs accumulated in registers before an output is written */
	OUTPUTS = 32, /* outputs whose tables are built together; they fit in the L2 cache */
	STEP = 128, /* bytes per step: four registers */
	TILE_STEPS = 5 /* steps per tile; a tile of all inputs fits in the L1 cache */
};

/* The low and the high nibbles of the bytes in four registers. */
struct step {
	__m256i low[4], high[4];
};

/* Tables for the low and high nibble of each byte. Crossed products belong in the other half. */
struct tables {
	__m256i low, high, low_crossed, high_crossed;
};

/* Reorder sixteen words so that all low bytes precede all high bytes. */
static __m256i deinterleave(__m256i words)
{
	const __m256i order = _mm256_broadcastsi128_si256(
		_mm_setr_epi8(0, 2, 4, 6, 8, 10, 12, 14, 1, 3, 5, 7, 9, 11, 13, 15));

	return _mm256_permute4x64_epi64(_mm256_shuffle_epi8(words, order), 0xd8);
}

/* Reverse deinterleave. */
static __m256i interleave(__m256i bytes)
{
	const __m256i order = _mm256_broadcastsi128_si256(
		_mm_setr_epi8(0, 8, 1, 9, 2, 10, 3, 11, 4, 12, 5, 13, 6, 14, 7, 15));

	return _mm256_shuffle_epi8(_mm256_permute4x64_epi64(bytes, 0xd8), order);
}

/* Return the deinterleaved products of `factor` with the nibble values 0 to 15. */
static __m256i products(uint16_t factor)
{
	const __m256i nibble =
		_mm256_setr_epi16(0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15);
	__m256i sum = _mm256_setzero_si256();

	for (int bit = 1; bit < 16; bit <<= 1, factor = gf16_twice(factor)) {
		__m256i wanted = _mm256_set1_epi16((short)bit);
		__m256i is_set = _mm256_cmpeq_epi16(_mm256_and_si256(nibble, wanted), wanted);

		sum = _mm256_xor_si256(sum,
				       _mm256_and_si256(is_set, _mm256_set1_epi16((short)factor)));
	}
	return deinterleave(sum);
}

/* Build the lookup tables for `factor`. of[n] holds its products with nibble n of a word. */
static struct tables tables(uint16_t factor)
{
	__m256i of[4];

	for (unsigned nibble = 0; nibble < 4; nibble++) {
		of[nibble] = products(factor);
		for (unsigned bit = 0; bit < 4; bit++)
			factor = gf16_twice(factor);
	}
	return (struct tables){ .low = _mm256_blend_epi32(of[0], of[2], 0xf0),
				.high = _mm256_blend_epi32(of[1], of[3], 0xf0),
				.low_crossed = _mm256_permute2x128_si256(of[0], of[2], 0x21),
				.high_crossed = _mm256_permute2x128_si256(of[1], of[3], 0x21) };
}

static void split(const char *from, struct step *to)
{
	const __m256i nibble = _mm256_set1_epi8(15);

	for (unsigned i = 0; i < 4; i++) {
		__m256i bytes =
			deinterleave(_mm256_loadu_si256((const __m256i *)(const void *)from + i));

		to->low[i] = _mm256_and_si256(bytes, nibble);
		to->high[i] = _mm256_and_si256(_mm256_srli_epi16(bytes, 4), nibble);
	}
}

/*
 * Multiply one step (four registers) of each of `count` inputs by its factor, and add the products
 * to `to`. Input n is input[n * TILE_STEPS], and t[n] holds the tables of its factor.
 */
static void add_step(char *to, const struct step *input, const struct tables *t, size_t count)
{
	/* The sums of the bytes that stay in their half of a register, and that cross over. */
	__m256i stays[4] = { 0 }, crosses[4] = { 0 };

	for (size_t n = 0; n < count; n++, input += TILE_STEPS, t++) {
#pragma GCC unroll 4
		for (unsigned i = 0; i < 4; i++) {
			__m256i low = input->low[i], high = input->high[i];

			/* Keep both values in registers; the compiler would load each twice. */
			__asm__("" : "+x"(low), "+x"(high));
			stays[i] ^= _mm256_shuffle_epi8(t->low, low) ^
				    _mm256_shuffle_epi8(t->high, high);
			crosses[i] ^= _mm256_shuffle_epi8(t->low_crossed, low) ^
				      _mm256_shuffle_epi8(t->high_crossed, high);
		}
	}
#pragma GCC unroll 4
	for (unsigned i = 0; i < 4; i++) {
		__m256i *out = (__m256i *)(void *)to + i;
		__m256i crossed = _mm256_permute4x64_epi64(crosses[i], 0x4e); /* swap halves */

		_mm256_storeu_si256(out, _mm256_loadu_si256(out) ^ interleave(stays[i] ^ crossed));
	}
}

#define KERNEL gf16_add_avx2
#include "core/erasure/gf16_tiles.h"

#endif

#include "base/banned.h"
