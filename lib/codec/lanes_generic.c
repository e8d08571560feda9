/*
 * Four lanes in whatever vectors the target's baseline has.
 */
#define LANES 4
#define KERNEL lanes_generic
#define NAME "generic"
#include "codec/lanes.h"

#include "base/banned.h"
