/*
 * XXH3 for AVX-512. The Makefile compiles every *_avx512.c for AVX-512, and the xxHash header
 * selects its implementation from the compiler flags.
 */
#include "codec/hash/xxh_kernel.h"

#ifdef __AVX512F__

#define XXH_INLINE_ALL
#include <xxhash.h>

void xxh_add_avx512(void *state, struct span bytes)
{
	(void)XXH3_64bits_update(state, bytes.data, bytes.len); /* fails only for NULL */
}

#endif

#include "base/banned.h"
