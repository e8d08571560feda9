/*
 * Computes and verifies the checksum that holdfast stores at the end of each SQLite page.
 *
 * By the time that this checksum is inserted, SQLite has already computed its own checksum of the
 * page, for the page's frame in the write-ahead log. A correction is therefore inserted too, which
 * leaves SQLite's checksum unchanged.
 *
 * The correction is possible because SQLite's checksum is linear. It reads the page as pairs of
 * 32-bit words (x, y), and for each pair computes s0 += x + s1 and then s1 += y + s0. Adding (a, b)
 * to one pair adds (a, a + b) to the sums, and subtracting (2a + b, a + b) from the next pair
 * restores the sums.
 */
#include "storage/page_format.h"

#include <string.h>

#include "codec/hash/xxh.h"
#include "codec/wire.h"

#include "base/banned.h"

enum {
	BODY_BYTES = PAGE_BYTES - PAGE_TRAILER_BYTES,
	TRAILER_WORDS = PAGE_TRAILER_BYTES / sizeof(uint32_t)
};

static uint64_t hash_page(const uint8_t *page, uint32_t number)
{
	return xxh64(span_of(page, BODY_BYTES), number);
}

/* Copy a trailer between memory and words in the byte order of the WAL. */
static void copy_words(void *to, const void *from, bool is_swapped)
{
	uint32_t words[TRAILER_WORDS];

	memcpy(words, from, sizeof(words));
	for (size_t i = 0; is_swapped && i < TRAILER_WORDS; i++)
		words[i] = __builtin_bswap32(words[i]);
	memcpy(to, words, sizeof(words));
}

void page_format_seal(uint8_t page[PAGE_BYTES], uint32_t number, bool is_swapped)
{
	uint8_t *trailer = page + BODY_BYTES;
	struct wire_writer w = wire_writer(trailer, sizeof(uint64_t));
	uint32_t before[TRAILER_WORDS], after[TRAILER_WORDS], a, b;

	copy_words(before, trailer, is_swapped);
	wire_put_u64(&w, hash_page(page, number));
	copy_words(after, trailer, is_swapped);
	a = after[0] - before[0];
	b = after[1] - before[1];
	after[2] -= 2 * a + b;
	after[3] -= a + b;
	copy_words(trailer, after, is_swapped);
}

bool page_format_is_intact(const uint8_t page[PAGE_BYTES], uint32_t number)
{
	struct wire w = wire_reader(span_of(page + BODY_BYTES, sizeof(uint64_t)));

	return wire_u64(&w) == hash_page(page, number);
}

uint32_t page_format_frame_number(const uint8_t header[PAGE_FRAME_HEADER_BYTES])
{
	struct wire w = wire_reader(span_of(header, sizeof(uint32_t)));

	return wire_u32(&w);
}

bool page_format_ends_commit(const uint8_t header[PAGE_FRAME_HEADER_BYTES])
{
	struct wire w = wire_reader(span_of(header + sizeof(uint32_t), sizeof(uint32_t)));

	return wire_u32(&w) != 0; /* the size of the database after the commit */
}
