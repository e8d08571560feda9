/*
 * Updates an XXH3 state with AVX2 instructions. The Makefile compiles every *_avx2.c for AVX2, and
 * the xxHash header selects its implementation from the compiler flags.
 */
#include "codec/hash/xxh_kernel.h"

#ifdef __AVX2__

#define XXH_INLINE_ALL
#include <xxhash.h>

void xxh_add_avx2(void *state, struct span bytes)
{
	(void)XXH3_64bits_update(state, bytes.data, bytes.len); /* fails only for NULL */
}

#endif

#include "base/banned.h"
