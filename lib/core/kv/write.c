/*
 * Puts and deletes keys in the store by adding a version for each change, and then commits these
 * changes as one revision or rolls them back.
 *
 * Until the revision is committed, kv->revision does not include it. Reads of a key's newest
 * version already see the changes, however, because the later operations of a transaction must see
 * them.
 */
#include "core/kv/write.h"

#include "base/assert.h"
#include "core/kv/hash.h"
#include "core/kv/lease.h"

#include "base/banned.h"

void kv_write_record(struct kv *kv, struct kv_record *record)
{
	const struct kv_record *before = kv_history_newest(record->node);
	bool was_live = before != NULL && !kv_record_is_deletion(before);

	assert(before == NULL || before->mod_revision < record->mod_revision);
	kv_history_append(record->node, record);
	/*
	 * The tree tracks which keys are live, so update it unless this is a plain overwrite. A
	 * deletion differs from the live version in its create_revision.
	 */
	if (!was_live || before->create_revision != record->create_revision)
		tree_resummarize(&kv->keys, record->node);
	kv->items_hash += kv_hash_record(record);
	kv->bytes += kv_record_cost(record);
	kv->record_count++;
	if (!was_live && !kv_record_is_deletion(record))
		kv->key_count++;
	if (was_live && kv_record_is_deletion(record))
		kv->key_count--;
	/* Replaced versions and tombstones are history, which compaction can free. */
	if (was_live)
		kv->history_bytes += kv_record_cost(before);
	if (kv_record_is_deletion(record))
		kv->history_bytes += kv_record_cost(record);
}

static void add_change(struct kv *kv, const struct kv_record *fields, struct span value)
{
	struct kv_record *record = kv_record_new(fields, value);

	assert(kv->sub < UINT32_MAX);
	record->mod_revision = kv->revision + 1;
	record->sub = kv->sub++;
	kv_write_record(kv, record);
	kv_changes_push(&kv->changes, record);
}

void kv_write_put(struct kv *kv, struct span key, struct span value, uint64_t lease)
{
	struct tree_node *node = tree_add(&kv->keys, key);
	const struct kv_record *before = kv_live(node);
	struct kv_record fields = {
		.create_revision = before == NULL ? kv->revision + 1 : before->create_revision,
		.version = before == NULL ? 1 : before->version + 1,
		.lease = lease,
		.node = node,
	};

	kv_lease_move_key(kv, key, before == NULL ? 0 : before->lease, lease);
	add_change(kv, &fields, value);
}

void kv_write_delete(struct kv *kv, struct tree_node *node)
{
	const struct kv_record *before = kv_live(node);
	struct kv_record fields = { .node = node };

	assert(before != NULL);
	kv_lease_move_key(kv, tree_key(node), before->lease, 0);
	add_change(kv, &fields, span_of(NULL, 0));
}

uint64_t kv_write_revision(const struct kv *kv)
{
	return kv->revision + (kv->sub > 0 ? 1 : 0);
}

void kv_write_end(struct kv *kv)
{
	kv->revision = kv_write_revision(kv);
	kv->sub = 0;
}

/*
 * Undo the newest change, which is an uncommitted put or deletion: restore the key's lease and the
 * counters, and remove the version.
 */
static void undo_change(struct kv *kv)
{
	const struct kv_record *record = kv_changes_get(&kv->changes, kv->changes.count - 1);
	const struct kv_record *before = kv_history_before(record);
	bool was_live = before != NULL && !kv_record_is_deletion(before);
	struct tree_node *node = record->node;

	assert(record->mod_revision == kv->revision + 1);
	kv_lease_move_key(kv, tree_key(node), record->lease, was_live ? before->lease : 0);
	kv->items_hash -= kv_hash_record(record);
	kv->bytes -= kv_record_cost(record);
	kv->record_count--;
	/* The previous version becomes live again, and the undone one no longer counts. */
	if (was_live) {
		kv->key_count++;
		kv->history_bytes -= kv_record_cost(before);
	}
	if (kv_record_is_deletion(record))
		kv->history_bytes -= kv_record_cost(record);
	else
		kv->key_count--;
	kv_changes_pop_newest(&kv->changes);
	kv_history_drop_newest(node);
	if (node->value == NULL)
		tree_remove(&kv->keys, node); /* the change was the key's only version */
	else
		tree_resummarize(&kv->keys, node);
}

void kv_write_roll_back(struct kv *kv)
{
	for (; kv->sub > 0; kv->sub--)
		undo_change(kv);
}
