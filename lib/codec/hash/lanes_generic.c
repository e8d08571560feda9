/*
 * Instantiates the four-lane hash kernels for the target's baseline instruction set.
 */
#define LANES 4
#define KERNEL lanes_generic
#define NAME "generic"
#include "codec/hash/lanes.h"

#include "base/banned.h"
