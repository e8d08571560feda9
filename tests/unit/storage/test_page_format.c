/* Tests of the checksum at the end of each page of a local store. */
#include "storage/page_format.h"

#include "unit/unit.h"

/* Compute the checksum of a WAL frame's page, as section 4.2 of SQLite's file format defines it. */
static uint64_t frame_sum(const uint8_t *page, bool is_swapped)
{
	uint32_t sums[2] = { 1, 2 }, word;

	for (size_t i = 0; i < PAGE_BYTES / sizeof(word); i++) {
		memcpy(&word, page + i * sizeof(word), sizeof(word));
		sums[i % 2] += (is_swapped ? __builtin_bswap32(word) : word) + sums[1 - i % 2];
	}
	return (uint64_t)sums[0] << 32 | sums[1];
}

static void test_page_format__sealing_keeps_the_frame_checksum_in_both_byte_orders(void **state)
{
	uint8_t page[PAGE_BYTES];

	(void)state;
	for (size_t i = 0; i < PAGE_BYTES; i++)
		page[i] = (uint8_t)(i * i);
	for (uint32_t number = 1; number <= 10; number++) {
		bool is_swapped = number % 2 == 0;
		uint64_t sum = frame_sum(page, is_swapped);

		assert_false(page_format_is_intact(page, number));
		page_format_seal(page, number, is_swapped);
		assert_true(page_format_is_intact(page, number));
		assert_int_equal(frame_sum(page, is_swapped), sum);
	}
}
