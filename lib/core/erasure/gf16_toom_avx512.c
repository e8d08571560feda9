/*
 * The Toom-Cook kernel for AVX-512BW. On x86-64 the Makefile compiles every *_avx512.c for that
 * instruction set. Call this kernel only if the processor supports it.
 */
#include "core/erasure/gf16.h"

#ifdef __AVX512BW__

#include <immintrin.h>

typedef __m512i vector;

#define INTRINSIC(name) _mm512_##name

static vector table_at(const uint8_t *table)
{
	return _mm512_broadcast_i32x4(_mm_loadu_si128((const void *)table));
}

static vector add_two(vector sum, vector a, vector b)
{
	return _mm512_ternarylogic_epi64(sum, a, b, 0x96);
}

#define TOOM_KERNEL gf16_add_toom_avx512
#include "core/erasure/gf16_toom_kernel.h"

#endif

#include "base/banned.h"
