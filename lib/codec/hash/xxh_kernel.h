/*
 * Declares the versions of the XXH3 update function that need an optional instruction set, such as
 * AVX2. Only codec/hash/xxh and the files that define those versions include this header.
 */
#ifndef CODEC_HASH_XXH_KERNEL_H
#define CODEC_HASH_XXH_KERNEL_H

#include "base/span.h"

/* Add bytes to state, an XXH3_state_t, whose layout is the same for all kernels. */
typedef void xxh_kernel(void *state, struct span bytes);

/* This exists only on x86-64, and requires cpu_has(CPU_AVX2). */
xxh_kernel xxh_add_avx2;

#endif
