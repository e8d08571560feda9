/*
 * XXH3 with AVX2, for which the Makefile compiles every *_avx2.c: the header of xxHash
 * chooses the vectors by that.
 */
#include "codec/hash/xxh_kernel.h"

#ifdef __AVX2__

#define XXH_INLINE_ALL
#include <xxhash.h>

void xxh_add_avx2(void *state, struct span bytes)
{
	(void)XXH3_64bits_update(state, bytes.data, bytes.len); /* fails for NULL alone */
}

#endif

#include "base/banned.h"
