/*
 * Sets the limit on the work that the store does for one request, and splits the deletion of a key
 * range that would exceed this limit.
 */
#include "core/kv/work.h"

#include "core/kv/hash.h"
#include "core/kv/kv.h"
#include "core/kv/request/limit.h"

#include "base/banned.h"

uint64_t kv_work_budget(const struct kv *kv)
{
	return kv->work_max == 0 ? LIMIT_KV_WORK_BYTES : kv->work_max;
}

void kv_work_limit(struct kv *kv, uint64_t work_max)
{
	kv->items_hash += kv_hash_limit(work_max) - kv_hash_limit(kv->work_max);
	kv->work_max = work_max;
}

/* Return the key at which a deletion of the range would exhaust the budget, or NULL. */
static const struct tree_node *deletion_limit(const struct kv *kv, const struct kv_keys *keys,
					      uint64_t budget)
{
	const struct tree_node *node = tree_first_from(&kv->keys, keys->key);
	struct kv_work work = { budget };

	for (; node != NULL && kv_keys_end_after(keys, tree_key(node)); node = tree_next(node))
		if (!kv_work_delete(&work, node))
			return node;
	return NULL;
}

/* Use only half of the budget, because the range may have grown by the time it is deleted. */
bool kv_limit_delete_range(const struct kv *kv, struct kv_keys *keys)
{
	if (keys->end.len == 0 || deletion_limit(kv, keys, LIMIT_KV_WORK_BYTES) == NULL)
		return false;
	keys->end = tree_key(deletion_limit(kv, keys, LIMIT_KV_WORK_BYTES / 2));
	return true;
}
