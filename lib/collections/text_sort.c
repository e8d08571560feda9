/*
 * Sorts strings into strcmp order with an MSD radix sort.
 *
 * Each step takes a range of strings with a common prefix and distributes them into buckets by the
 * first byte in which they differ. Each bucket is a new range, which is pushed on an explicit
 * stack.
 */
#include "collections/text_sort.h"

#include <string.h>

#include "base/mem.h"

#include "base/banned.h"

enum {
	FEW = 12 /* insertion sort is faster for ranges up to this size */
};

struct range {
	uint32_t *places;
	uint32_t count;
	const char *texts; /* advanced past the common prefix */
};

struct sorter {
	uint32_t *spare; /* scratch space for all offsets */
	struct range *waiting;
	size_t waiting_count, waiting_cap;
};

static void sort_few(struct range r)
{
	for (uint32_t i = 1; i < r.count; i++) {
		uint32_t place = r.places[i], to = i;

		for (; to > 0 && strcmp(r.texts + r.places[to - 1], r.texts + place) > 0; to--)
			r.places[to] = r.places[to - 1];
		r.places[to] = place;
	}
}

static size_t count_common_bytes(struct range r)
{
	const char *first = r.texts + r.places[0];
	size_t common = SIZE_MAX;

	for (uint32_t i = 1; i < r.count && common > 0; i++) {
		const char *other = r.texts + r.places[i];
		size_t same = 0;

		while (same < common && first[same] != '\0' && first[same] == other[same])
			same++;
		common = same;
	}
	return common;
}

static void add_range(struct sorter *s, struct range r)
{
	if (r.count <= FEW) {
		sort_few(r);
		return;
	}
	s->waiting = mem_room(s->waiting, s->waiting_count, &s->waiting_cap, sizeof(r));
	s->waiting[s->waiting_count++] = r;
}

/*
 * Order the strings of a range by the first byte in which they differ, with a counting sort, and
 * schedule each resulting bucket for sorting. r.places holds the strings' offsets into r.texts.
 */
static void distribute(struct sorter *s, struct range r)
{
	const char *texts = r.texts + count_common_bytes(r);
	uint32_t ends[UINT8_MAX + 1] = { 0 }, sum = 0;

	/* Count the strings in each bucket. */
	for (uint32_t i = 0; i < r.count; i++)
		ends[(uint8_t)texts[r.places[i]]]++;
	/* Turn the counts into the index at which each bucket starts. */
	for (unsigned byte = 0; byte <= UINT8_MAX; byte++) {
		sum += ends[byte];
		ends[byte] = sum - ends[byte];
	}
	/* Fill the buckets. This advances each index to the bucket's end. */
	for (uint32_t i = 0; i < r.count; i++)
		s->spare[ends[(uint8_t)texts[r.places[i]]]++] = r.places[i];
	memcpy(r.places, s->spare, r.count * sizeof(r.places[0]));
	for (unsigned byte = 1; byte <= UINT8_MAX; byte++) /* strings in bucket 0 have ended */
		if (ends[byte] - ends[byte - 1] > 1)
			add_range(s, (struct range){ r.places + ends[byte - 1],
						     ends[byte] - ends[byte - 1], texts + 1 });
}

void text_sort(const char *texts, uint32_t *places, uint32_t count)
{
	struct sorter s = { .spare = mem_resize(NULL, count, sizeof(*places)) };

	add_range(&s, (struct range){ places, count, texts });
	while (s.waiting_count > 0)
		distribute(&s, s.waiting[--s.waiting_count]);
	mem_free(s.waiting);
	mem_free(s.spare);
}
