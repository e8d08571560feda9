/*
 * Sorts many strings into strcmp order, in time linear in their total length. The algorithm is an
 * MSD radix sort (McIlroy, Bostic and McIlroy, "Engineering Radix Sort", 1993).
 */
#ifndef COLLECTIONS_TEXT_SORT_H
#define COLLECTIONS_TEXT_SORT_H

#include <stdint.h>

/*
 * Sort `places`, which holds the offsets of count NUL-terminated strings in `texts`. The sort is
 * stable.
 */
void text_sort(const char *texts, uint32_t *places, uint32_t count);

#endif
