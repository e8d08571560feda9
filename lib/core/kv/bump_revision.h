/*
 * A restored store that starts a life of its own: no client of the old cluster may take what it
 * sees for something that it knows. Private to core/kv.
 */
#ifndef CORE_KV_BUMP_REVISION_H
#define CORE_KV_BUMP_REVISION_H

#include <stdint.h>

#include "core/kv/kv.h"

/*
 * Moves the revision on by `bump`, which is not 0, and compacts what was before, so that an old
 * revision is refused and not mistaken.
 */
void kv_bump_revision(struct kv *kv, uint64_t bump);

#endif
