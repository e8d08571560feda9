/*
 * The Toom-Cook kernel for AVX2. On x86-64 the Makefile compiles every *_avx2.c for that
 * instruction set. Call this kernel only if the processor supports it.
 */
#include "core/erasure/gf16.h"

#ifdef __AVX2__

#include <immintrin.h>

typedef __m256i vector;

#define INTRINSIC(name) _mm256_##name

static vector table_at(const uint8_t *table)
{
	return _mm256_broadcastsi128_si256(_mm_loadu_si128((const void *)table));
}

static vector add_two(vector sum, vector a, vector b)
{
	return sum ^ a ^ b;
}

#define TOOM_KERNEL gf16_add_toom_avx2
#include "core/erasure/gf16_toom_kernel.h"

#endif

#include "base/banned.h"
