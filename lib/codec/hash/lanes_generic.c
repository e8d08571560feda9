/*
 * Four lanes in whatever vectors the target's baseline has.
 */
#define LANES 4
#define KERNEL lanes_generic
#define NAME "generic"
#include "codec/hash/lanes.h"

#include "base/banned.h"
