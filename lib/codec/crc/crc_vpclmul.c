/*
 * Folding by carry-less multiplication (Gopal and others, "Fast CRC Computation for Generic
 * Polynomials Using PCLMULQDQ Instruction", 2009), with two products an instruction: twice as fast
 * as one, which is all that ISA-L does without AVX-512. The Makefile compiles every *_vpclmul.c for
 * such processors; call it only there.
 */
#include "codec/crc/crc_fold.h"

#ifdef __VPCLMULQDQ__

#include <immintrin.h>

#include "base/assert.h"

enum {
	LANES = 4 /* registers of 32 bytes: as many as hide how long a product takes */
};

static_assert(LANES * 32 == CRC_FOLD_BYTES, "a step is one load of each lane");

/* What stands for `value` further behind, where `next` lies. */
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
	/* One half after the other: each is folded onto the one behind it. */
	for (unsigned i = 0; i < LANES; i++) {
		__m256i behind = _mm256_permute2x128_si256(lanes[i], lanes[i], 0x81);

		last = fold(fold(last, near, lanes[i]), near, behind);
	}
	_mm_storeu_si128((__m128i *)(void *)result, _mm256_castsi256_si128(last));
}

#endif

#include "base/banned.h"
