/*
 * Reads the events of a watched key range in revision order.
 *
 * A read scans the change queue from the watch's revision, so the cost of catching up depends on
 * the number of changes, not on the size of the store.
 */
#include "core/kv/watch.h"

#include "base/assert.h"
#include "base/mem.h"
#include "core/kv/range.h"
#include "core/kv/state.h"

#include "base/banned.h"

void kv_events_init(struct kv_events *events)
{
	*events = (struct kv_events){ 0 };
}

void kv_events_release(struct kv_events *events)
{
	mem_free(events->events);
	kv_events_init(events);
}

static struct kv_event *add_event(struct kv_events *events)
{
	events->events =
		mem_room(events->events, events->count, &events->cap, sizeof(events->events[0]));
	return &events->events[events->count++];
}

static bool wants(const struct kv_watch *watch, const struct kv_record *record)
{
	bool is_filtered_out = kv_record_is_deletion(record) ? watch->no_deletes : watch->no_puts;

	if (is_filtered_out)
		return false;
	return kv_keys_contain(&watch->keys, kv_record_key(record));
}

static struct kv_event event_of(const struct kv_watch *watch, const struct kv_record *record)
{
	struct kv_event event = { .is_deletion = kv_record_is_deletion(record),
				  .sub = record->sub,
				  .item = kv_item_of(record) };
	const struct kv_record *before = watch->wants_prev ? kv_history_before(record) : NULL;

	if (before != NULL && !kv_record_is_deletion(before)) {
		event.has_prev = true;
		event.prev = kv_item_of(before);
	}
	return event;
}

static size_t bytes_of(const struct kv_event *event)
{
	return event->item.key.len + event->item.value.len + event->prev.key.len +
	       event->prev.value.len;
}

/* The progress of one read. */
struct read_context {
	size_t complete_count; /* events in the revisions before the current one */
	size_t complete_bytes; /* their size */
};

/* Return true if the read has reached a limit. This is checked before each revision. */
static bool is_full(const struct kv_watch *watch, const struct kv_events *events)
{
	return (watch->bytes_max > 0 && events->bytes >= watch->bytes_max) ||
	       (watch->changes_max > 0 && events->changes >= watch->changes_max);
}

/*
 * End the read before an event that would exceed bytes_max, if that is possible, and return true.
 * Return false if the event is to be added. sub is the event's position within its revision.
 */
static bool stop_if_too_large(struct kv_watch *watch, const struct kv_event *event, uint32_t sub,
			      const struct read_context *progress, struct kv_events *events)
{
	if (watch->bytes_max == 0 || events->bytes + bytes_of(event) <= watch->bytes_max)
		return false;
	/* If earlier revisions have events, return only those, and reread this revision later. */
	if (progress->complete_count > 0) {
		events->count = progress->complete_count;
		events->bytes = progress->complete_bytes;
		return true;
	}
	if (!watch->may_fragment)
		return false; /* the revision must be returned whole */
	if (events->count == 0)
		return false; /* a fragment has at least one event */
	watch->next_sub = sub;
	events->is_fragment = true;
	return true;
}

/*
 * Advance a watch to the compacted revision, or return false if one of its events may have been
 * discarded. The version that a key had at that revision proves that the key did not change in
 * between. A range or an absent key has no such proof, because deleted keys leave no trace.
 */
static bool skip_compacted(const struct kv *kv, struct kv_watch *watch, struct kv_events *events)
{
	const struct tree_node *node;
	const struct kv_record *at_compaction;

	if (watch->keys.end.len > 0)
		return false; /* a range */
	/* watch_floor is the revision of the last restore or requested compaction. */
	if (watch->next_revision < kv->watch_floor)
		return false; /* no watch continues across a restore or a requested compaction */
	node = tree_find(&kv->keys, watch->keys.key);
	at_compaction = node == NULL ? NULL : kv_history_at(node, kv->compact_revision);
	if (at_compaction == NULL || kv_record_is_deletion(at_compaction))
		return false; /* an absent key */
	if (at_compaction->mod_revision > watch->next_revision)
		return false; /* the key has changed, perhaps more than once */
	/*
	 * A change at exactly next_revision is still an event to deliver. This occurs because
	 * etcd's Go client resumes at, not after, the revision at which it created a watch.
	 */
	if (at_compaction->mod_revision == watch->next_revision && wants(watch, at_compaction)) {
		struct kv_event event = event_of(watch, at_compaction);

		*add_event(events) = event;
		events->bytes += bytes_of(&event);
		events->changes++;
	}
	watch->next_revision = kv->compact_revision;
	return true;
}

enum kv_error kv_watch_read(const struct kv *kv, struct kv_watch *watch, struct kv_events *events)
{
	struct read_context progress = { 0 };

	assert(watch->next_revision > 0);
	events->count = events->changes = events->bytes = 0;
	events->is_fragment = false;
	events->compact_revision = 0;
	if (watch->next_revision < kv->compact_revision && !skip_compacted(kv, watch, events)) {
		events->compact_revision = kv->compact_revision;
		return KV_ERR_COMPACTED;
	}
	/* next_sub skips the changes of next_revision that earlier fragments have covered. */
	for (size_t i = kv_changes_from(&kv->changes, watch->next_revision) + watch->next_sub;
	     i < kv->changes.count; i++) {
		const struct kv_record *record = kv_changes_get(&kv->changes, i);
		struct kv_event event;

		if (record->mod_revision > watch->next_revision) {
			/* A new revision starts, so the events so far form complete revisions. */
			watch->next_revision = record->mod_revision;
			watch->next_sub = 0;
			progress.complete_count = events->count;
			progress.complete_bytes = events->bytes;
			if (is_full(watch, events))
				return KV_OK;
		}
		events->changes++;
		if (!wants(watch, record))
			continue;
		event = event_of(watch, record);
		if (stop_if_too_large(watch, &event, record->sub, &progress, events))
			return KV_OK;
		*add_event(events) = event;
		events->bytes += bytes_of(&event);
	}
	/* The watch has caught up. One that starts at a future revision stays there. */
	if (watch->next_revision <= kv->revision) {
		watch->next_revision = kv->revision + 1;
		watch->next_sub = 0;
	}
	return KV_OK;
}
