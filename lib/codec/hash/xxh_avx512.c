/*
 * XXH3 with AVX-512, for which the Makefile compiles every *_avx512.c: the header of xxHash
 * chooses the vectors by that.
 */
#include "codec/hash/xxh_kernel.h"

#ifdef __AVX512F__

#define XXH_INLINE_ALL
#include <xxhash.h>

void xxh_add_avx512(void *state, struct span bytes)
{
	(void)XXH3_64bits_update(state, bytes.data, bytes.len); /* fails for NULL alone */
}

#endif

#include "base/banned.h"
