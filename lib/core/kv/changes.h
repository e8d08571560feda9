/*
 * The queue of the store's changes (puts and deletions) that have not been compacted yet, in
 * revision order. Watches read their events from it, and compaction removes the oldest changes.
 * Private to core/kv.
 *
 * The queue holds only pointers. Each key's history (history.h) owns the records that they point
 * to.
 */
#ifndef CORE_KV_CHANGES_H
#define CORE_KV_CHANGES_H

#include <stddef.h>
#include <stdint.h>

#include "core/kv/history.h"

struct kv_changes {
	struct kv_record ***chunks; /* private: a ring of pointers to chunks */
	size_t chunk_cap; /* private: 0 or a power of two */
	size_t first_chunk, chunk_count; /* private */
	size_t first; /* private: offset of the oldest change in the first chunk */
	size_t count;
};

/* Free the queue, but not the records. */
void kv_changes_release(struct kv_changes *c);

/* Append a change. */
void kv_changes_push(struct kv_changes *c, struct kv_record *record);

/* Remove the oldest change. The queue must not be empty. */
void kv_changes_pop(struct kv_changes *c);

/* Remove the newest change. The queue must not be empty. */
void kv_changes_pop_newest(struct kv_changes *c);

/* Return the change at this position, from 0 (the oldest) to c->count - 1. */
struct kv_record *kv_changes_get(const struct kv_changes *c, size_t number);

/* Return the position of the first change at or after revision, or c->count if none exists. */
size_t kv_changes_from(const struct kv_changes *c, uint64_t revision);

#endif
