/*
 * Compiles the SIMD hash routines of lanes.h with vectors of four 32-bit lanes and no optional
 * instructions, so that this version runs on every processor.
 */
#define LANES 4
#define KERNEL lanes_generic
#define NAME "generic"
#include "codec/hash/lanes.h"

#include "base/banned.h"
