/*
 * Each deadline knows its place in the heap, so one that moves is found at once.
 */
#include "collections/timer_heap.h"

#include "base/assert.h"
#include "base/mem.h"

#include "base/banned.h"

static void put(struct timer_heap *all, size_t place, struct deadline *d)
{
	all->heap[place - 1] = d;
	d->place = (uint32_t)place;
}

static void move_up(struct timer_heap *all, struct deadline *d)
{
	size_t place = d->place;

	while (place > 1 && all->heap[place / 2 - 1]->at > d->at) {
		put(all, place, all->heap[place / 2 - 1]);
		place /= 2;
	}
	put(all, place, d);
}

static void move_down(struct timer_heap *all, struct deadline *d)
{
	size_t place = d->place, child;

	while ((child = place * 2) <= all->count) {
		if (child < all->count && all->heap[child]->at < all->heap[child - 1]->at)
			child++;
		if (all->heap[child - 1]->at >= d->at)
			break;
		put(all, place, all->heap[child - 1]);
		place = child;
	}
	put(all, place, d);
}

static void remove_from(struct timer_heap *all, struct deadline *d)
{
	struct deadline *last = all->heap[--all->count];
	size_t place = d->place;

	d->place = 0;
	if (last == d)
		return;
	put(all, place, last);
	move_up(all, last);
	move_down(all, last);
}

void timer_heap_set(struct timer_heap *all, struct deadline *d, uint64_t at)
{
	if (at == UINT64_MAX) {
		if (d->place != 0)
			remove_from(all, d);
		return;
	}
	d->at = at;
	if (d->place == 0) {
		assert(all->count < UINT32_MAX);
		all->heap = mem_room(all->heap, all->count, &all->cap, sizeof(all->heap[0]));
		put(all, ++all->count, d);
	}
	move_up(all, d);
	move_down(all, d);
}

void timer_heap_release(struct timer_heap *all)
{
	mem_free(all->heap);
	*all = (struct timer_heap){ .count = 0 };
}
