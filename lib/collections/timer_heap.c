/*
 * Orders deadlines in a binary min-heap.
 *
 * Each deadline records its position in the heap, so rescheduling it needs no search.
 */
#include "collections/timer_heap.h"

#include "base/assert.h"
#include "base/mem.h"

#include "base/banned.h"

static void put(struct timer_heap *all, size_t position, struct deadline *d)
{
	all->heap[position - 1] = d;
	d->position = (uint32_t)position;
}

static void move_up(struct timer_heap *all, struct deadline *d)
{
	size_t position = d->position;

	while (position > 1 && all->heap[position / 2 - 1]->at > d->at) {
		put(all, position, all->heap[position / 2 - 1]);
		position /= 2;
	}
	put(all, position, d);
}

/* Move d down until no child is earlier. Positions start at 1, so position n is heap[n - 1]. */
static void move_down(struct timer_heap *all, struct deadline *d)
{
	size_t position = d->position, child;

	while ((child = position * 2) <= all->count) {
		if (child < all->count && all->heap[child]->at < all->heap[child - 1]->at)
			child++;
		if (all->heap[child - 1]->at >= d->at)
			break;
		put(all, position, all->heap[child - 1]);
		position = child;
	}
	put(all, position, d);
}

static void remove_from(struct timer_heap *all, struct deadline *d)
{
	struct deadline *last = all->heap[--all->count];
	size_t position = d->position;

	d->position = 0;
	if (last == d)
		return;
	put(all, position, last);
	move_up(all, last);
	move_down(all, last);
}

void timer_heap_set(struct timer_heap *all, struct deadline *d, uint64_t at)
{
	/* Positions in the heap start at 1, and 0 means that d is not armed. */
	if (at == UINT64_MAX) {
		if (d->position != 0)
			remove_from(all, d);
		return;
	}
	d->at = at;
	if (d->position == 0) {
		assert(all->count < UINT32_MAX);
		all->heap = mem_room(all->heap, all->count, &all->cap, sizeof(all->heap[0]));
		put(all, ++all->count, d);
	}
	/* At most one of these moves d, depending on whether it is now earlier or later. */
	move_up(all, d);
	move_down(all, d);
}

void timer_heap_release(struct timer_heap *all)
{
	mem_free(all->heap);
	*all = (struct timer_heap){ .count = 0 };
}
