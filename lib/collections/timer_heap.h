/*
 * Which of many deadlines comes first: a binary heap of deadlines that are part of the caller's
 * things.
 *
 *	timer_heap_set(&all, &thing->due, at);
 *	while (timer_heap_first_at(&all) <= now) {
 *		first = timer_heap_first(&all);
 *		timer_heap_set(&all, first, UINT64_MAX);
 *		...
 *	}
 *	timer_heap_release(&all);
 */
#ifndef COLLECTIONS_TIMER_HEAP_H
#define COLLECTIONS_TIMER_HEAP_H

#include <stddef.h>
#include <stdint.h>

/* All zero: it is off. It must not move while it is on. */
struct deadline {
	uint64_t at; /* read only, while it is on: see deadline_at */
	uint32_t position; /* private: in the heap, from 1; 0: off */
};

/* All zero: none is on. */
struct timer_heap {
	struct deadline **heap; /* private: those that are on, the earliest first */
	size_t count;
	size_t cap; /* private */
};

/* UINT64_MAX: it is off. */
static inline uint64_t deadline_at(const struct deadline *d)
{
	return d->position == 0 ? UINT64_MAX : d->at;
}

/* Moves it; UINT64_MAX switches it off. */
void timer_heap_set(struct timer_heap *all, struct deadline *d, uint64_t at);

/* UINT64_MAX: none is on. */
static inline uint64_t timer_heap_first_at(const struct timer_heap *all)
{
	return all->count == 0 ? UINT64_MAX : all->heap[0]->at;
}

/* One must be on. */
static inline struct deadline *timer_heap_first(const struct timer_heap *all)
{
	return all->heap[0];
}

/* The deadlines stay the caller's. */
void timer_heap_release(struct timer_heap *all);

#endif
