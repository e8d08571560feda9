/*
 * Compiles the SIMD hash routines of lanes.h for AVX-512, whose vectors have sixteen 32-bit lanes.
 * On x86-64, the Makefile enables AVX-512 for every *_avx512.c, so call these routines only if the
 * processor supports AVX-512.
 */
#ifdef __AVX512F__

#define LANES 16
#define KERNEL lanes_avx512
#define NAME "avx512"
#include "codec/hash/lanes.h"

#endif

#include "base/banned.h"
