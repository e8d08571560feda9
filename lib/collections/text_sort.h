/*
 * Many strings in the order of strcmp, in a time that grows with their bytes alone: a radix sort
 * from the first byte on (McIlroy, Bostic and McIlroy, "Engineering Radix Sort", 1993).
 */
#ifndef COLLECTIONS_TEXT_SORT_H
#define COLLECTIONS_TEXT_SORT_H

#include <stdint.h>

/* Sorts places, each of which says where in `texts` a string begins. The sort is stable. */
void text_sort(const char *texts, uint32_t *places, uint32_t count);

#endif
