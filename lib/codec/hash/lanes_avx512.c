/*
 * Sixteen lanes of AVX-512. The Makefile compiles every *_avx512.c for it on x86-64; call it only
 * where the processor has it.
 */
#ifdef __AVX512F__

#define LANES 16
#define KERNEL lanes_avx512
#define NAME "avx512"
#include "codec/hash/lanes.h"

#endif

#include "base/banned.h"
