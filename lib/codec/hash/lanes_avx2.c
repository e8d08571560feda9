/*
 * Instantiates the eight-lane hash kernels for AVX2. On x86-64 the Makefile compiles every *_avx2.c
 * for AVX2. Call these kernels only if the processor supports it.
 */
#ifdef __AVX2__

#define LANES 8
#define KERNEL lanes_avx2
#define NAME "avx2"
#include "codec/hash/lanes.h"

#endif

#include "base/banned.h"
