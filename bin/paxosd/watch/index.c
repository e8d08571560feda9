/*
 * Finds the watches that must be woken when keys change. Idle watches, which have been sent all
 * their events so far, are indexed by their key ranges in an interval tree.
 *
 * Watches of the same key range share one node of the tree. A node is in the tree only while it has
 * idle watches, and the first matching change wakes them all. A scan of new changes therefore
 * visits each node at most once, however many of the changes fall into its range.
 */
#include "bin/paxosd/watch/index.h"

#include <stddef.h>
#include <string.h>

#include "base/assert.h"
#include "base/mem.h"

#include "base/banned.h"

enum {
	SCAN_CHANGES = 1024 /* changes per read of the history */
};

struct api_watch_range {
	struct interval interval;
	struct tree_node *node; /* in api_watches.ranges; its key is the storage for all spans */
	size_t watch_count;
	struct fifo idle; /* watches */
};

static_assert(offsetof(struct api_watch_range, interval) == 0, "the two are cast to each other");

/* Find or add the node whose key is the size of keys->key, keys->key, a NUL and keys->end. */
static struct tree_node *node_of(struct api_watches *all, const struct kv_keys *keys)
{
	size_t head_bytes = sizeof(keys->key.len) + keys->key.len + 1;
	char *name = mem_zalloc(1, head_bytes + keys->end.len);
	struct tree_node *node;

	memcpy(name, &keys->key.len, sizeof(keys->key.len));
	memcpy(name + sizeof(keys->key.len), keys->key.data, keys->key.len);
	if (keys->end.len > 0)
		memcpy(name + head_bytes, keys->end.data, keys->end.len);
	node = tree_add(&all->ranges, span_of(name, head_bytes + keys->end.len));
	mem_free(name);
	return node;
}

/* Create the index entry for a key range. An unbounded range gets an interval without an end. */
static struct api_watch_range *new_range(struct tree_node *node, const struct kv_keys *keys)
{
	struct api_watch_range *range = mem_zalloc(1, sizeof(*range));

	range->node = node;
	fifo_init(&range->idle);
	range->interval.first = keys->key;
	/* A single key ends at its successor: the key and the NUL that node_of stores after it. */
	if (keys->end.len == 0)
		range->interval.end = span_of(keys->key.data, keys->key.len + 1);
	else if (!span_equal(keys->end, span_of("", 1)))
		range->interval.end = keys->end;
	return range;
}

void api_watch_index_add(struct api_watches *all, struct api_watch *watch,
			 const struct kv_keys *keys)
{
	struct tree_node *node = node_of(all, keys);
	const char *key = tree_key(node).data + sizeof(keys->key.len);

	watch->cursor.keys.key = span_of(key, keys->key.len);
	watch->cursor.keys.end = span_of(key + keys->key.len + 1, keys->end.len);
	if (node->value == NULL)
		node->value = new_range(node, &watch->cursor.keys);
	watch->range = node->value;
	watch->range->watch_count++;
}

static void dequeue(struct api_watches *all, struct api_watch *watch)
{
	fifo_remove(&watch->link);
	if (watch->is_idle && fifo_is_empty(&watch->range->idle))
		interval_tree_remove(&all->idle_ranges, &watch->range->interval);
	watch->is_idle = false;
}

void api_watch_index_remove(struct api_watches *all, struct api_watch *watch)
{
	struct api_watch_range *range = watch->range;

	dequeue(all, watch);
	if (--range->watch_count > 0)
		return;
	tree_remove(&all->ranges, range->node);
	mem_free(range);
}

void api_watch_make_idle(struct api_watches *all, struct api_watch *watch)
{
	struct api_watch_range *range = watch->range;

	assert(!watch->is_idle);
	assert(watch->cursor.next_revision > all->scanned_revision);
	if (fifo_is_empty(&range->idle))
		interval_tree_add(&all->idle_ranges, &range->interval);
	fifo_push(&range->idle, &watch->link);
	watch->is_idle = true;
}

void api_watch_wake(struct api_watches *all, struct api_watch *watch)
{
	struct api_stream *stream = watch->stream;

	if (!watch->is_idle)
		return;
	dequeue(all, watch);
	if (watch->cursor.next_revision <= all->scanned_revision)
		watch->cursor.next_revision = all->scanned_revision + 1;
	fifo_push(&stream->pending, &watch->link);
	if (!stream->is_behind)
		fifo_push(&all->ready, &stream->link);
}

static void wake_range(struct api_watches *all, struct interval *interval)
{
	const struct fifo *idle = &((struct api_watch_range *)interval)->idle;

	while (!fifo_is_empty(idle))
		api_watch_wake(all, FIFO_FIRST(idle, struct api_watch, link));
}

/*
 * wake_range removes a range from idle_ranges, so each loop that calls it runs until no matching
 * range is left.
 */
void api_watch_scan(struct api_watches *all, const struct kv *kv, struct kv_events *events)
{
	const struct interval_tree *ranges = &all->idle_ranges;
	struct kv_status status;
	/* Read the changes of all keys: a single NUL as key and end selects everything. */
	struct kv_watch cursor = { .keys = { .key = span_of("", 1), .end = span_of("", 1) },
				   .next_revision = all->scanned_revision + 1,
				   .changes_max = SCAN_CHANGES };

	kv_status(kv, &status);
	/* Stop early once no idle watch is left. */
	while (cursor.next_revision <= status.revision && ranges->root != NULL) {
		if (kv_watch_read(kv, &cursor, events) != KV_OK) {
			/* A snapshot has skipped changes, which may concern any watch. */
			while (ranges->root != NULL)
				wake_range(all, ranges->root);
			break;
		}
		for (size_t i = 0; i < events->count; i++) {
			const struct kv_item *item = &events->events[i].item;
			struct interval *found;

			/* A woken watch resumes after scanned_revision, so at this change. */
			all->scanned_revision = item->mod_revision - 1;
			while ((found = interval_tree_find(ranges, item->key)) != NULL)
				wake_range(all, found);
		}
	}
	all->scanned_revision = status.revision;
}
