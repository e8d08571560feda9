/*
 * Instantiates the sixteen-lane hash kernels for AVX-512. On x86-64 the Makefile compiles every
 * *_avx512.c for AVX-512. Call these kernels only if the processor supports it.
 */
#ifdef __AVX512F__

#define LANES 16
#define KERNEL lanes_avx512
#define NAME "avx512"
#include "codec/hash/lanes.h"

#endif

#include "base/banned.h"
