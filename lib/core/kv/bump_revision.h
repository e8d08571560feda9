/*
 * Advances the revision of a store that is restored into a new cluster, so that clients of the old
 * cluster cannot mistake new revisions for ones they have seen. Private to core/kv.
 */
#ifndef CORE_KV_BUMP_REVISION_H
#define CORE_KV_BUMP_REVISION_H

#include <stdint.h>

#include "core/kv/kv.h"

/*
 * Add bump, which must be nonzero, to the revision and compact all earlier history, so that
 * requests for old revisions fail. The compaction is applied as entries, so the applied index
 * advances too.
 */
void kv_bump_revision(struct kv *kv, uint64_t bump);

#endif
