/*
 * Puts and deletes keys in the store. All changes between two calls to kv_write_end form one
 * revision. Private to core/kv.
 */
#ifndef CORE_KV_WRITE_H
#define CORE_KV_WRITE_H

#include <stdint.h>

#include "base/span.h"
#include "core/kv/state.h"

/* Put a key and attach it to lease, which must exist or be 0. */
void kv_write_put(struct kv *kv, struct span key, struct span value, uint64_t lease);

/* Delete the key of node, which must be live. */
void kv_write_delete(struct kv *kv, struct tree_node *node);

/* Return the revision being written, or the current revision if nothing has been written yet. */
uint64_t kv_write_revision(const struct kv *kv);

/* Commit the pending changes as a new revision. Do nothing if there are no changes. */
void kv_write_end(struct kv *kv);

/* Undo all changes since the last kv_write_end. Views of the undone records become invalid. */
void kv_write_roll_back(struct kv *kv);

/* Append a record to its key's history, which takes ownership, and update the counters. */
void kv_write_record(struct kv *kv, struct kv_record *record);

#endif
