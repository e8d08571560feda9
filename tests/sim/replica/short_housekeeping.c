/* Builds replica/housekeeping.c with the same ticks as short_lease.c. */
#include "core/kv/lease.h"

#include "sim/replica/knobs.h"

#define KV_TICK_S 1
#include "replica/housekeeping.c"
