/*
 * Tests that text_sort() orders strings as strcmp() does, however long their common prefix is.
 */
#include "collections/text_sort.h"

#include "unit/unit.h"

enum {
	COUNT_MAX = 3000,
	TEXT_BYTES = 40
};

static int by_text_and_place(const void *a, const void *b, void *texts)
{
	uint32_t first = *(const uint32_t *)a, second = *(const uint32_t *)b;
	int order = strcmp((char *)texts + first, (char *)texts + second);

	return order != 0 ? order : (first > second) - (first < second);
}

/*
 * Sort count random strings that share a prefix of common bytes. Their other bytes are drawn from
 * the kinds highest byte values.
 */
static void try_texts(uint32_t count, size_t common, unsigned kinds, uint64_t *seed)
{
	static char texts[COUNT_MAX * TEXT_BYTES];
	static uint32_t places[COUNT_MAX], wanted[COUNT_MAX];
	uint32_t used = 0;

	for (uint32_t i = 0; i < count; i++) {
		size_t len = common + unit_below(seed, TEXT_BYTES - common);

		places[i] = wanted[i] = used;
		for (size_t at = 0; at < len; at++)
			texts[used++] = at < common ? 'a' : (char)(255 - unit_below(seed, kinds));
		texts[used++] = '\0';
	}
	qsort_r(wanted, count, sizeof(wanted[0]), by_text_and_place, texts);
	text_sort(texts, places, count);
	assert_memory_equal(places, wanted, count * sizeof(places[0]));
}

static void test_text_sort__agrees_with_strcmp_and_is_stable(void **state)
{
	static const unsigned kinds[] = { 1, 2, 5, 255 };
	uint64_t seed = unit_seed(31);

	(void)state;
	for (uint32_t count = 0; count <= COUNT_MAX; count += 1 + count / 4)
		for (size_t common = 0; common < TEXT_BYTES; common += 13)
			for (size_t i = 0; i < ARRAY_COUNT(kinds); i++)
				try_texts(count, common, kinds[i], &seed);
}
