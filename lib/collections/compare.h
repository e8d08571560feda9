/*
 * Comparison functions for qsort(3) and bsearch(3) on arrays of numbers or of strings.
 */
#ifndef COLLECTIONS_COMPARE_H
#define COLLECTIONS_COMPARE_H

#include <stdint.h>
#include <string.h>

static inline int compare_u32(const void *a, const void *b)
{
	const uint32_t *x = a, *y = b;

	return *x < *y ? -1 : *x > *y;
}

static inline int compare_u64(const void *a, const void *b)
{
	const uint64_t *x = a, *y = b;

	return *x < *y ? -1 : *x > *y;
}

static inline int compare_strings(const void *a, const void *b)
{
	return strcmp(*(const char *const *)a, *(const char *const *)b);
}

#endif
