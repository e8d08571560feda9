/*
 * CRC folding by carry-less multiplication (Gopal et al., "Fast CRC Computation for Generic
 * Polynomials Using PCLMULQDQ Instruction", 2009). Each instruction computes two products, which is
 * twice as fast as ISA-L without AVX-512.
 *
 * The Makefile compiles every *_vpclmul.c for VPCLMULQDQ. Call this kernel only if the processor
 * supports it.
 */
#include "codec/crc/crc_fold.h"

#ifdef __VPCLMULQDQ__

#include <immintrin.h>

#include "base/assert.h"

enum {
	LANES = 4 /* enough 32-byte registers to hide the multiplication latency */
};

static_assert(LANES * 32 == CRC_FOLD_BYTES, "a step is one load of each lane");

/* Fold `value` forward to the position of `next`, and add the two. */
static __m256i fold(__m256i value, __m256i factors, __m256i next)
{
	return _mm256_clmulepi64_epi128(value, factors, 0x00) ^
	       _mm256_clmulepi64_epi128(value, factors, 0x11) ^ next;
}

static __m256i load(const char *from)
{
	return _mm256_loadu_si256((const __m256i *)(const void *)from);
}

static __m256i load_factors(const uint64_t factors[static 2])
{
	return _mm256_setr_epi64x((long long)factors[0], (long long)factors[1],
				  (long long)factors[0], (long long)factors[1]);
}

void crc_fold(const struct crc_factors *f, uint32_t sum, const char *bytes, size_t size,
	      char result[static 16])
{
	const __m256i far = load_factors(f->far), near = load_factors(f->near);
	__m256i lanes[LANES], last = _mm256_setzero_si256();

	for (unsigned i = 0; i < LANES; i++)
		lanes[i] = load(bytes + i * 32);
	lanes[0] ^= _mm256_setr_epi32((int)~sum, 0, 0, 0, 0, 0, 0, 0);
	for (size_t at = CRC_FOLD_BYTES; at < size; at += CRC_FOLD_BYTES)
		for (unsigned i = 0; i < LANES; i++)
			lanes[i] = fold(lanes[i], far, load(bytes + at + i * 32));
	/* Fold each 128-bit half onto the next one. */
	for (unsigned i = 0; i < LANES; i++) {
		__m256i behind = _mm256_permute2x128_si256(lanes[i], lanes[i], 0x81);

		last = fold(fold(last, near, lanes[i]), near, behind);
	}
	_mm_storeu_si128((__m128i *)(void *)result, _mm256_castsi256_si128(last));
}

#endif

#include "base/banned.h"
