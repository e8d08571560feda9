/*
 * Stores the changes for which the command of `paxosctl watch --exec` has failed, until they are
 * retried. The changes (events) are indexed by key and by the time of their next retry.
 */
#include "bin/paxosctl/keys/key_retries.h"

#include <stddef.h>

#include "base/assert.h"
#include "base/mem.h"
#include "core/detect/live.h"

#include "base/banned.h"

enum {
	DELAY_MAX_MS = 60000
};

struct retry {
	struct deadline due;
	struct live_schedule schedule;
	struct kv_event event;
	char *value, *previous; /* the event points to these, and to the key of the tree's node */
	unsigned status;
};

static_assert(offsetof(struct retry, due) == 0, "the heap returns its address");

static size_t size_of(const struct kv_event *event)
{
	return sizeof(struct retry) + sizeof(struct tree_node) + event->item.key.len +
	       event->item.value.len + event->prev.value.len;
}

/* Store a copy of the event in the tree's node for its key, with a new retry schedule. */
static void add_copy(struct key_retries *r, struct tree_node *node, const struct kv_event *event)
{
	struct retry *retry = mem_zalloc(1, sizeof(*retry));

	retry->schedule = (struct live_schedule){ .every_ms = DELAY_MAX_MS, .retries = UINT64_MAX };
	retry->value = mem_copy(event->item.value.data, event->item.value.len);
	retry->previous = mem_copy(event->prev.value.data, event->prev.value.len);
	retry->event = *event;
	retry->event.item.key = retry->event.prev.key = tree_key(node);
	retry->event.item.value.data = retry->value;
	retry->event.prev.value.data = retry->previous;
	node->value = retry;
	r->bytes += size_of(event);
}

void key_retries_release(struct key_retries *r)
{
	while (r->keys.count > 0)
		key_retries_remove(r, tree_key(tree_first(&r->keys)));
	timer_heap_release(&r->timers);
}

void key_retries_remove(struct key_retries *r, struct span key)
{
	struct tree_node *node = tree_find(&r->keys, key);
	struct retry *retry;

	if (node == NULL)
		return;
	retry = node->value;
	r->bytes -= size_of(&retry->event);
	timer_heap_set(&r->timers, &retry->due, UINT64_MAX); /* cancels the timer */
	mem_free(retry->value);
	mem_free(retry->previous);
	mem_free(retry);
	tree_remove(&r->keys, node);
}

uint64_t key_retries_add(struct key_retries *r, const struct kv_event *event, unsigned status,
			 uint64_t now_ms)
{
	struct tree_node *node = tree_find(&r->keys, event->item.key);
	struct retry *retry;

	if (node == NULL) {
		if (size_of(event) > KEY_RETRIES_BYTES_MAX - r->bytes)
			return 0;
		node = tree_add(&r->keys, event->item.key);
		add_copy(r, node, event);
	}
	retry = node->value;
	retry->status = status;
	/* Compute the next delay. The result is ignored, because retries are unlimited. */
	(void)live_schedule_add_run(&retry->schedule, /* has_succeeded */ false, now_ms);
	timer_heap_set(&r->timers, &retry->due, retry->schedule.due_ms);
	return retry->schedule.due_ms - now_ms;
}

uint64_t key_retries_next_ms(const struct key_retries *r)
{
	return timer_heap_first_at(&r->timers);
}

const struct kv_event *key_retries_due(const struct key_retries *r, uint64_t now_ms)
{
	if (key_retries_next_ms(r) > now_ms)
		return NULL;
	return &((const struct retry *)timer_heap_first(&r->timers))->event;
}

unsigned key_retries_status(const struct key_retries *r)
{
	const struct tree_node *node = tree_first(&r->keys);

	return node == NULL ? 0 : ((const struct retry *)node->value)->status;
}
