/*
 * Advances the revision of a store that is restored into a new cluster, so that clients of the old
 * cluster cannot mistake new revisions for ones they have seen.
 */
#ifndef CORE_KV_SNAPSHOT_BUMP_REVISION_H
#define CORE_KV_SNAPSHOT_BUMP_REVISION_H

#include <stdint.h>

#include "core/kv/kv.h"

/*
 * Raise the revision by at least bump_min, which must be nonzero, and to at least clock_revision,
 * which is the current kv_clock_revision or 0. Compact all earlier history, so that requests for
 * old revisions fail. The compaction is applied as entries, so the applied index advances too.
 *
 * Leases are kept, because their keys may be stored results or locks that are still in use. The new
 * cluster's first leader restarts each lease with its full TTL.
 */
void kv_bump_revision(struct kv *kv, uint64_t bump_min, uint64_t clock_revision);

#endif
