/*
 * Timers are kept in a min-heap by deadline and in a tree by lease ID. A postponed timer keeps its
 * heap position until it reaches the top, so a renewal does not touch the heap.
 */
#include "core/cluster/lease_timers.h"

#include "base/assert.h"
#include "base/mem.h"
#include "collections/tree.h"

#include "base/banned.h"

struct timer {
	uint64_t lease;
	uint64_t deadline_ms; /* the actual deadline; the heap entry may be earlier */
	struct tree_node *node; /* NULL: removed, but still in the heap */
};

struct heap_entry {
	uint64_t deadline_ms;
	struct timer *timer;
};

struct lease_timers {
	struct tree by_lease;
	struct heap_entry *heap;
	size_t count, cap;
};

struct lease_key {
	char bytes[sizeof(uint64_t)];
};

static struct lease_key key_of(uint64_t lease)
{
	struct lease_key key;

	for (unsigned i = 0; i < sizeof(key.bytes); i++)
		key.bytes[i] = (char)(lease >> 8 * i & 255);
	return key;
}

static struct span key_span(const struct lease_key *key)
{
	return span_of(key->bytes, sizeof(key->bytes));
}

struct lease_timers *lease_timers_new(void)
{
	return mem_zalloc(1, sizeof(struct lease_timers));
}

void lease_timers_free(struct lease_timers *t)
{
	if (t == NULL)
		return;
	for (size_t i = 0; i < t->count; i++)
		mem_free(t->heap[i].timer);
	tree_release(&t->by_lease);
	mem_free(t->heap);
	mem_free(t);
}

static void swap(struct heap_entry *a, struct heap_entry *b)
{
	struct heap_entry kept = *a;

	*a = *b;
	*b = kept;
}

static void sift_up(struct lease_timers *t, size_t at)
{
	while (at > 0 && t->heap[at].deadline_ms < t->heap[(at - 1) / 2].deadline_ms) {
		swap(&t->heap[at], &t->heap[(at - 1) / 2]);
		at = (at - 1) / 2;
	}
}

static void sift_down(struct lease_timers *t, size_t at)
{
	while (true) {
		size_t least = at;

		for (size_t child = 2 * at + 1; child <= 2 * at + 2 && child < t->count; child++)
			if (t->heap[child].deadline_ms < t->heap[least].deadline_ms)
				least = child;
		if (least == at)
			return;
		swap(&t->heap[at], &t->heap[least]);
		at = least;
	}
}

static void push(struct lease_timers *t, struct timer *timer)
{
	t->heap = mem_room(t->heap, t->count, &t->cap, sizeof(*t->heap));
	t->heap[t->count++] = (struct heap_entry){ timer->deadline_ms, timer };
	sift_up(t, t->count - 1);
}

/* Discard removed timers and reposition postponed ones until the top of the heap is accurate. */
static void refresh_top(struct lease_timers *t)
{
	while (t->count > 0) {
		struct heap_entry *top = &t->heap[0];

		if (top->timer->node != NULL && top->deadline_ms == top->timer->deadline_ms)
			return;
		if (top->timer->node == NULL) {
			mem_free(top->timer);
			*top = t->heap[--t->count];
		} else {
			top->deadline_ms = top->timer->deadline_ms;
		}
		sift_down(t, 0);
	}
}

static struct timer *find(const struct lease_timers *t, uint64_t lease)
{
	struct lease_key key = key_of(lease);
	const struct tree_node *node = tree_find(&t->by_lease, key_span(&key));

	return node == NULL ? NULL : node->value;
}

void lease_timers_remove(struct lease_timers *t, uint64_t lease)
{
	struct timer *timer = find(t, lease);

	if (timer == NULL)
		return;
	tree_remove(&t->by_lease, timer->node);
	timer->node = NULL;
}

void lease_timers_set(struct lease_timers *t, uint64_t lease, uint64_t deadline_ms)
{
	struct timer *timer = find(t, lease);
	struct lease_key key = key_of(lease);

	if (timer != NULL && deadline_ms >= timer->deadline_ms) {
		timer->deadline_ms = deadline_ms;
		return;
	}
	/* An earlier deadline needs a new heap entry, so replace the timer. */
	lease_timers_remove(t, lease);
	timer = mem_alloc(sizeof(*timer));
	*timer = (struct timer){ .lease = lease, .deadline_ms = deadline_ms };
	timer->node = tree_add(&t->by_lease, key_span(&key));
	timer->node->value = timer;
	push(t, timer);
}

uint64_t lease_timers_get(const struct lease_timers *t, uint64_t lease)
{
	const struct timer *timer = find(t, lease);

	return timer == NULL ? UINT64_MAX : timer->deadline_ms;
}

uint64_t lease_timers_next(struct lease_timers *t)
{
	refresh_top(t);
	return t->count == 0 ? UINT64_MAX : t->heap[0].deadline_ms;
}

bool lease_timers_due(struct lease_timers *t, uint64_t now_ms, uint64_t *lease_out)
{
	if (lease_timers_next(t) > now_ms)
		return false;
	*lease_out = t->heap[0].timer->lease;
	return true;
}
