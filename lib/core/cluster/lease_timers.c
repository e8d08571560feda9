/*
 * Implements the timers that track when each lease expires on this cluster member's clock.
 *
 * Timers are kept in a min-heap by deadline and in a tree by lease ID.
 */
#include "core/cluster/lease_timers.h"

#include <stddef.h>

#include "base/assert.h"
#include "base/mem.h"
#include "collections/timer_heap.h"
#include "collections/tree.h"

#include "base/banned.h"

struct timer {
	struct deadline deadline;
	uint64_t lease;
};

static_assert(offsetof(struct timer, deadline) == 0, "the two are cast to each other");

struct lease_timers {
	struct tree by_lease; /* values: struct timer */
	struct timer_heap heap;
};

static struct tree_node *find(const struct lease_timers *t, uint64_t lease)
{
	return tree_find(&t->by_lease, span_of(&lease, sizeof(lease)));
}

struct lease_timers *lease_timers_new(void)
{
	return mem_zalloc(1, sizeof(struct lease_timers));
}

void lease_timers_free(struct lease_timers *t)
{
	if (t == NULL)
		return;
	for (struct tree_node *n = tree_first(&t->by_lease); n != NULL; n = tree_next(n))
		mem_free(n->value);
	tree_release(&t->by_lease);
	timer_heap_release(&t->heap);
	mem_free(t);
}

void lease_timers_remove(struct lease_timers *t, uint64_t lease)
{
	struct tree_node *node = find(t, lease);

	if (node == NULL)
		return;
	timer_heap_set(&t->heap, node->value, UINT64_MAX);
	mem_free(node->value);
	tree_remove(&t->by_lease, node);
}

void lease_timers_set(struct lease_timers *t, uint64_t lease, uint64_t deadline_ms)
{
	struct tree_node *node = find(t, lease);

	if (node == NULL) {
		struct timer *timer = mem_zalloc(1, sizeof(*timer));

		timer->lease = lease;
		node = tree_add(&t->by_lease, span_of(&lease, sizeof(lease)));
		node->value = timer;
	}
	timer_heap_set(&t->heap, node->value, deadline_ms);
}

uint64_t lease_timers_get(const struct lease_timers *t, uint64_t lease)
{
	const struct tree_node *node = find(t, lease);

	return node == NULL ? UINT64_MAX : deadline_at(node->value);
}

uint64_t lease_timers_next(struct lease_timers *t)
{
	return timer_heap_first_at(&t->heap);
}

bool lease_timers_due(struct lease_timers *t, uint64_t now_ms, uint64_t *lease_out)
{
	if (t->heap.count == 0 || lease_timers_next(t) > now_ms)
		return false;
	*lease_out = ((const struct timer *)timer_heap_first(&t->heap))->lease;
	return true;
}
