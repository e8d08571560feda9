/*
 * Memory. A tool that cannot have memory can do nothing better than say so: these never return
 * NULL, they end the process with one line and status 74. Everything allocated here goes back
 * through mem_free.
 */
#ifndef BASE_MEM_H
#define BASE_MEM_H

#include <stddef.h>
#include <stdint.h>

/* Uninitialised bytes; size 0 gives a pointer that may be freed. */
void *mem_alloc(size_t size) __attribute__((malloc, returns_nonnull, warn_unused_result));

/*
 * count elements of size bytes, all zero; a product that overflows ends the process like
 * exhaustion.
 */
void *mem_zalloc(size_t count, size_t size)
	__attribute__((malloc, returns_nonnull, warn_unused_result));

/* count elements of size bytes, kept contents; old may be NULL. */
void *mem_resize(void *old, size_t count, size_t size)
	__attribute__((returns_nonnull, warn_unused_result));

/*
 * An array with room for one more element behind `count`; `cap` says for how many there is room.
 *
 *	list->items = mem_room(list->items, list->count, &list->cap, sizeof(list->items[0]));
 */
void *mem_grow(void *items, size_t *cap, size_t size)
	__attribute__((returns_nonnull, warn_unused_result));

static inline void *mem_room(void *items, size_t count, size_t *cap, size_t size)
{
	return count < *cap ? items : mem_grow(items, cap, size);
}

/* Bytes aligned to a power of two. */
void *mem_alloc_aligned(size_t alignment, size_t size)
	__attribute__((malloc, returns_nonnull, warn_unused_result));

/*
 * count elements of size bytes, uninitialised, for a table that is read at random places. It begins
 * with a line of the cache (64 bytes), and a large one lies in large pages where the system has
 * them, which takes fewer faults and misses.
 */
void *mem_alloc_table(size_t count, size_t size)
	__attribute__((malloc, returns_nonnull, warn_unused_result));

/* Those parts of these bytes that can, and are not touched yet, will lie in large pages. */
void mem_prefer_large_pages(void *bytes, size_t size);

/* A copy of size bytes with a NUL behind them. */
char *mem_copy(const void *bytes, size_t size)
	__attribute__((malloc, returns_nonnull, warn_unused_result));

/* Bytes of a large piece that nobody will read again: the system may have their pages back now. */
void mem_discard_pages(void *bytes, size_t size);

/* NULL is fine. */
void mem_free(void *memory);

/* Test hook: the count-th allocation from here on (1 is the next) fails; 0: none. */
void mem_test_fail_after(uint64_t count);

#endif
