/*
 * Which of many deadlines comes first: a binary heap of deadlines that are part of the caller's
 * things.
 *
 *	deadlines_set(&all, &thing->due, at);
 *	while (deadlines_first_at(&all) <= now) {
 *		first = deadlines_first(&all);
 *		deadlines_set(&all, first, UINT64_MAX);
 *		...
 *	}
 *	deadlines_release(&all);
 */
#ifndef COLLECTIONS_TIMER_HEAP_H
#define COLLECTIONS_TIMER_HEAP_H

#include <stddef.h>
#include <stdint.h>

/* All zero: it is off. It must not move while it is on. */
struct deadline {
	uint64_t at; /* read only, while it is on: see deadline_at */
	uint32_t place; /* private: in the heap, from 1; 0: off */
};

/* All zero: none is on. */
struct deadlines {
	struct deadline **heap; /* private: those that are on, the earliest first */
	size_t count;
	size_t cap; /* private */
};

/* UINT64_MAX: it is off. */
static inline uint64_t deadline_at(const struct deadline *d)
{
	return d->place == 0 ? UINT64_MAX : d->at;
}

/* Moves it; UINT64_MAX switches it off. */
void deadlines_set(struct deadlines *all, struct deadline *d, uint64_t at);

/* UINT64_MAX: none is on. */
static inline uint64_t deadlines_first_at(const struct deadlines *all)
{
	return all->count == 0 ? UINT64_MAX : all->heap[0]->at;
}

/* One must be on. */
static inline struct deadline *deadlines_first(const struct deadlines *all)
{
	return all->heap[0];
}

/* The deadlines stay the caller's. */
void deadlines_release(struct deadlines *all);

#endif
