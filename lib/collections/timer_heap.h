/*
 * A binary min-heap of deadlines. The caller embeds a struct deadline in each of its objects, and
 * chooses the unit of time.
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

/* A zeroed deadline is disarmed. An armed deadline must not be moved or freed. */
struct deadline {
	uint64_t at; /* read-only, and valid only while armed; see deadline_at */
	uint32_t position; /* private: 1-based index in the heap, or 0 if disarmed */
};

/* A zeroed struct is an empty heap. */
struct timer_heap {
	struct deadline **heap; /* private: the armed deadlines, with the earliest at index 0 */
	size_t count;
	size_t cap; /* private */
};

/* Return the expiry time of d, or UINT64_MAX if it is disarmed. */
static inline uint64_t deadline_at(const struct deadline *d)
{
	return d->position == 0 ? UINT64_MAX : d->at;
}

/* Arm or reschedule d to expire at `at`. UINT64_MAX disarms it. */
void timer_heap_set(struct timer_heap *all, struct deadline *d, uint64_t at);

/* Return the earliest expiry time, or UINT64_MAX if the heap is empty. */
static inline uint64_t timer_heap_first_at(const struct timer_heap *all)
{
	return all->count == 0 ? UINT64_MAX : all->heap[0]->at;
}

/* Return the earliest deadline, without removing it. The heap must not be empty. */
static inline struct deadline *timer_heap_first(const struct timer_heap *all)
{
	return all->heap[0];
}

/*
 * Free the heap. The deadlines belong to the caller and are not modified, so any that were armed
 * must be zeroed before they are used again.
 */
void timer_heap_release(struct timer_heap *all);

#endif
