/*
 * XXH3 over pieces for an instruction set that not every processor has. Included by codec/hash/xxh
 * and by the sources that are compiled for one.
 */
#ifndef CODEC_HASH_XXH_KERNEL_H
#define CODEC_HASH_XXH_KERNEL_H

#include "base/span.h"

/* state is an XXH3_state_t, which is the same for all of them. */
typedef void xxh_kernel(void *state, struct span bytes);

xxh_kernel xxh_add_avx2, xxh_add_avx512;

#endif
