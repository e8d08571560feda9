/*
 * Eight lanes of AVX2. The Makefile compiles every *_avx2.c for it on x86-64; call it only where
 * the processor has it.
 */
#ifdef __AVX2__

#define LANES 8
#define KERNEL lanes_avx2
#define NAME "avx2"
#include "codec/hash/lanes.h"

#endif

#include "base/banned.h"
