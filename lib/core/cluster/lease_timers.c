/*
 * Implements the timers that track when each lease expires on this cluster member's clock.
 *
 * Timers are kept in a min-heap by deadline and in a tree by lease ID.
 *
 * A restart of all timers only records its time. Moving a million timers takes seconds, in which a
 * new leader would send no heartbeats, and so would lose its role to another that does the same.
 */
#include "core/cluster/lease_timers.h"

#include <stddef.h>

#include "base/assert.h"
#include "base/mem.h"
#include "codec/wire.h"
#include "collections/timer_heap.h"
#include "collections/tree.h"

#include "base/banned.h"

struct timer {
	struct deadline deadline;
	uint64_t lease;
	uint64_t restart_count; /* that of the whole set, when this timer was last set */
};

static_assert(offsetof(struct timer, deadline) == 0, "the two are cast to each other");

struct lease_timers {
	struct tree by_lease; /* values: struct timer */
	struct timer_heap heap;
	uint64_t restart_count, restarted_ms;
};

/* The tree has the store's order, so that a pass over all leases stays in the processor's cache. */
static struct span key_of(char bytes[static sizeof(uint64_t)], uint64_t lease)
{
	struct wire_writer w = wire_writer(bytes, sizeof(lease));

	wire_put_u64(&w, lease);
	return span_of(bytes, w.used);
}

static struct tree_node *find(const struct lease_timers *t, uint64_t lease)
{
	char key[sizeof(lease)];

	return tree_find(&t->by_lease, key_of(key, lease));
}

struct lease_timers *lease_timers_new(void)
{
	return mem_zalloc(1, sizeof(struct lease_timers));
}

struct lease_timers *lease_timers_of(const struct kv *kv, uint64_t now_ms)
{
	struct lease_timers *t = lease_timers_new();

	for (const struct kv_lease *l = kv_lease_first(kv); l != NULL; l = kv_lease_next(l))
		lease_timers_set(t, l->id, now_ms + l->ttl_s * 1000);
	return t;
}

void lease_timers_restart(struct lease_timers *t, uint64_t now_ms)
{
	t->restart_count++;
	t->restarted_ms = now_ms;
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
	char key[sizeof(lease)];
	struct tree_node *node = tree_add(&t->by_lease, key_of(key, lease));
	struct timer *timer;

	if (node->value == NULL)
		node->value = mem_zalloc(1, sizeof(*timer));
	timer = node->value;
	timer->lease = lease;
	timer->restart_count = t->restart_count;
	timer_heap_set(&t->heap, &timer->deadline, deadline_ms);
}

uint64_t lease_timers_get(const struct lease_timers *t, const struct kv_lease *lease)
{
	const struct tree_node *node = find(t, lease->id);
	const struct timer *timer;

	if (node == NULL)
		return UINT64_MAX;
	timer = node->value;
	if (timer->restart_count != t->restart_count)
		return t->restarted_ms + lease->ttl_s * 1000;
	return deadline_at(&timer->deadline);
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
