/*
 * Implements pins, which keep a key range readable at one revision while a large response is sent.
 * A pin copies the versions that it needs when compaction removes them, so compaction never waits
 * for a reader.
 *
 * A pin's copies form a tree of the same type as the store's tree of keys, with one record per key,
 * and a read merges the two trees. The trees cannot conflict: compaction removes versions oldest
 * first, so once a pin has copied the version of a key, the store has no version of that key at or
 * before the pinned revision.
 *
 * For an open snapshot, compaction hides versions instead of freeing them. Pins do not use that
 * method, because only the oldest versions of a key can be hidden. A slow reader would then also
 * retain every version that was written after the pinned one.
 */
#include "core/kv/pin.h"

#include "base/assert.h"
#include "base/mem.h"
#include "collections/list.h"
#include "core/kv/range.h"
#include "core/kv/state.h"

#include "base/banned.h"

struct kv_pin {
	struct kv *kv;
	struct kv_pin *next, **prev_next; /* in kv->pins */
	struct kv_keys keys;
	uint64_t revision;
	bool needs_values;
	bool is_revoked;
	struct tree copies; /* values: kv_history */
	uint64_t bytes;
};

struct kv_pin *kv_pin_new(struct kv *kv, const struct kv_range *range)
{
	struct kv_pin *pin = mem_alloc(sizeof(*pin));

	assert(kv_range_check(kv, range) == KV_OK);
	*pin = (struct kv_pin){
		.kv = kv,
		.keys = range->keys,
		.revision = range->revision == 0 ? kv->revision : range->revision,
		/* A read of keys only still needs the values if it sorts by them. */
		.needs_values = !range->is_count_only &&
				(!range->is_keys_only || range->target == KV_SORT_VALUE),
	};
	LIST_PUSH(&kv->pins, pin);
	return pin;
}

static void revoke_pin(struct kv_pin *pin)
{
	for (struct tree_node *n = tree_first(&pin->copies); n != NULL; n = tree_next(n))
		kv_history_release(n);
	tree_release(&pin->copies);
	pin->kv->pinned_bytes -= pin->bytes;
	pin->bytes = 0;
	pin->is_revoked = true;
}

struct kv *kv_pin_free(struct kv_pin *pin)
{
	struct kv *kv = pin->kv;

	revoke_pin(pin);
	LIST_UNLINK(pin);
	mem_free(pin);
	return kv->is_orphaned && kv->pins == NULL ? kv : NULL;
}

enum kv_error kv_pin_read(const struct kv_pin *pin, struct kv_cursor *cursor, size_t wanted,
			  struct kv_reply *reply)
{
	assert(cursor->range.revision == 0 || cursor->range.revision == pin->revision);
	kv_reply_reset(reply);
	reply->revision = pin->kv->revision;
	reply->error = pin->is_revoked ? KV_ERR_COMPACTED : KV_OK;
	cursor->range.revision = pin->revision;
	cursor->copies = &pin->copies;
	if (reply->error == KV_OK)
		kv_range_continue(pin->kv, cursor, wanted, reply);
	return reply->error;
}

bool kv_pin_orphan_store(struct kv *kv)
{
	kv->is_orphaned = kv->pins != NULL;
	return kv->is_orphaned;
}

bool kv_pin_is_orphaned(const struct kv_pin *pin)
{
	return pin->kv->is_orphaned;
}

/* Return true if the pin must copy a version that compaction is about to remove. */
static bool needs(const struct kv_pin *pin, const struct kv_record *record)
{
	if (pin->revision >= pin->kv->compact_revision)
		return false; /* the store itself can still serve the pinned revision */
	if (record->mod_revision > pin->revision || pin->is_revoked)
		return false;
	return kv_history_at(record->node, pin->revision) == record &&
	       kv_keys_contain(&pin->keys, kv_record_key(record));
}

static void add_copy(struct kv_pin *pin, const struct kv_record *record)
{
	struct kv_record *copy =
		kv_record_new(record, pin->needs_values ? kv_record_value(record) : span_of("", 0));

	copy->node = tree_add(&pin->copies, kv_record_key(record));
	assert(copy->node->value == NULL);
	kv_history_append(copy->node, copy);
	pin->bytes += kv_record_cost(copy);
	pin->kv->pinned_bytes += kv_record_cost(copy);
}

static struct kv_pin *largest_pin(const struct kv *kv)
{
	struct kv_pin *largest = kv->pins;

	for (struct kv_pin *pin = kv->pins; pin != NULL; pin = pin->next)
		if (pin->bytes > largest->bytes)
			largest = pin;
	return largest;
}

void kv_pin_keep(struct kv *kv, const struct kv_record *oldest)
{
	if (kv_record_is_deletion(oldest))
		return;
	for (struct kv_pin *pin = kv->pins; pin != NULL; pin = pin->next) {
		if (needs(pin, oldest))
			add_copy(pin, oldest);
		while (kv->pinned_bytes > KV_PINNED_BYTES_MAX)
			revoke_pin(largest_pin(kv));
	}
}
