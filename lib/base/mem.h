/*
 * Heap allocation. These functions never return NULL: if memory is exhausted, they print one line
 * and exit with status 74. Free every allocation with mem_free. alloc_size lets _FORTIFY_SOURCE
 * check the copies into a block, so nobody may use more of one than was asked for.
 */
#ifndef BASE_MEM_H
#define BASE_MEM_H

#include <stddef.h>
#include <stdint.h>

/* Allocate size uninitialized bytes. A size of 0 also yields a pointer that can be freed. */
[[nodiscard]] void *mem_alloc(size_t size) __attribute__((malloc, alloc_size(1), returns_nonnull));

/*
 * Allocate count zeroed elements of size bytes. An overflow of count * size is treated as memory
 * exhaustion.
 */
[[nodiscard]] void *mem_zalloc(size_t count, size_t size)
	__attribute__((malloc, alloc_size(1, 2), returns_nonnull));

/* Resize `old`, which may be NULL, to count elements of size bytes. The contents are preserved. */
[[nodiscard]] void *mem_resize(void *old, size_t count, size_t size)
	__attribute__((alloc_size(2, 3), returns_nonnull));

/* Increase the capacity *cap of an array of elements of size bytes, and return the new array. */
[[nodiscard]] void *mem_grow(void *items, size_t *cap, size_t size)
	__attribute__((returns_nonnull));

/*
 * Ensure that an array with `count` elements in use has space for one more, and return the array,
 * which may have moved. *cap is its capacity in elements.
 *
 *	list->items = mem_room(list->items, list->count, &list->cap, sizeof(list->items[0]));
 */
static inline void *mem_room(void *items, size_t count, size_t *cap, size_t size)
{
	return count < *cap ? items : mem_grow(items, cap, size);
}

/*
 * Allocate size uninitialized bytes. alignment must be a power of two and at least sizeof(void *).
 */
[[nodiscard]] void *mem_alloc_aligned(size_t alignment, size_t size)
	__attribute__((malloc, alloc_size(2), returns_nonnull));

/*
 * Allocate count uninitialized elements of size bytes for a table with random access. The table is
 * aligned to a cache line (64 bytes). A large table uses huge pages if the system provides them,
 * which reduces page faults and TLB misses.
 */
[[nodiscard]] void *mem_alloc_table(size_t count, size_t size)
	__attribute__((malloc, alloc_size(1, 2), returns_nonnull));

/* Ask the kernel to use huge pages for the suitably aligned, untouched parts of this range. */
void mem_prefer_large_pages(void *bytes, size_t size);

/* Return a copy of size bytes with a terminating NUL added. */
[[nodiscard]] char *mem_copy(const void *bytes, size_t size)
	__attribute__((malloc, returns_nonnull));

/* Return the whole pages in this range to the kernel. The caller must not need their contents. */
void mem_discard_pages(void *bytes, size_t size);

/*
 * Return all free pages of the heap to the kernel. This takes time, during which other threads may
 * have to wait for memory, so call it only after freeing a large structure.
 */
void mem_trim(void);

/* Free an allocation. memory may be NULL. */
void mem_free(void *memory);

#endif
