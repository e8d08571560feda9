/*
 * Limits the work that the store does for one request, so that a request cannot stall the members
 * or exhaust their memory. Private to core/kv.
 *
 * Each request has a budget, measured in bytes. The code that visits, compares, sorts, copies,
 * returns or deletes a key charges the budget as it goes, and stops when the budget is exhausted;
 * core/kv/run then rolls the request back. Bytes that arrive in the request are not charged,
 * because the size of a request is limited.
 *
 * All members must agree on whether a request has exceeded its budget, so a charge may depend only
 * on the replicated state. It must not depend on whether the member discards the reply, on the
 * shape of its key tree, or on versions that only an open snapshot retains.
 *
 * A very large range is therefore deleted in several revisions (kv_limit_delete_range), read in
 * pieces (struct kv_cursor), and compacted in steps (core/kv/compact).
 */
#ifndef CORE_KV_WORK_H
#define CORE_KV_WORK_H

#include <stdint.h>

#include "core/kv/request/program.h"
#include "core/kv/state.h"

struct kv_work {
	uint64_t left; /* 0: exhausted */
};

enum {
	KV_DELETION_COST = 4 * KV_ITEM_COST, /* includes the visit to the key */
	KV_SEEK_COST = 3 * KV_ITEM_COST, /* finding a changed key, in addition to the visit */
	KV_KEY_BYTES_PER_COST = 16 /* comparing bytes is this much cheaper than returning them */
};

/* Charge cost bytes. Return false if the budget is exhausted. */
static inline bool kv_work_spend(struct kv_work *work, uint64_t cost)
{
	work->left = cost < work->left ? work->left - cost : 0;
	return work->left > 0;
}

/*
 * Charge for stepping to a key and comparing it with the bounds of a range. A key that only an open
 * snapshot retains is free. Return false if the budget is exhausted.
 */
static inline bool kv_work_visit(struct kv_work *work, const struct tree_node *node)
{
	uint64_t cost = KV_ITEM_COST + tree_key(node).len / KV_KEY_BYTES_PER_COST;

	return kv_work_spend(work, kv_history_newest(node) == NULL ? 0 : cost);
}

/* Charge for visiting a key and, if it is live, deleting it. Return false as above. */
static inline bool kv_work_delete(struct kv_work *work, const struct tree_node *node)
{
	return kv_work_visit(work, node) &&
	       kv_work_spend(work, kv_live(node) == NULL ? 0 : KV_DELETION_COST - KV_ITEM_COST);
}

/* Return the budget of a request, in bytes. */
uint64_t kv_work_budget(const struct kv *kv);

/* Set the budget of all later requests; 0 means the default, LIMIT_KV_WORK_BYTES. */
void kv_work_limit(struct kv *kv, uint64_t work_max);

#endif
