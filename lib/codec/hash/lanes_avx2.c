/*
 * Compiles the SIMD hash routines of lanes.h for AVX2, whose vectors have eight 32-bit lanes. On
 * x86-64, the Makefile enables AVX2 for every *_avx2.c, so call these routines only if the
 * processor supports AVX2.
 */
#ifdef __AVX2__

#define LANES 8
#define KERNEL lanes_avx2
#define NAME "avx2"
#include "codec/hash/lanes.h"

#endif

#include "base/banned.h"
