/*
 * Defines the layout of the SQLite files of a local: store, and the checksum that holdfast adds to
 * the end of each page. See https://www.sqlite.org/fileformat2.html for SQLite's own format.
 *
 * SQLite does not use the last 16 bytes of each page. They hold:
 *
 *	8 bytes   the checksum: XXH64 of the preceding bytes, seeded with the page number
 *	8 bytes   a correction
 *
 * The correction is needed because SQLite stores its own checksum with each page in its write-ahead
 * log (WAL), and computes it before these 16 bytes are filled in. The correction cancels the effect
 * of the XXH64 value on SQLite's checksum, so that any build of SQLite can still recover and
 * checkpoint the WAL.
 */
#ifndef STORAGE_PAGE_FORMAT_H
#define STORAGE_PAGE_FORMAT_H

#include <stdint.h>

enum {
	PAGE_BYTES = 1024, /* small, because most commits change a few short rows */
	PAGE_TRAILER_BYTES = 16,
	PAGE_WAL_HEADER_BYTES = 32,
	PAGE_FRAME_HEADER_BYTES = 24, /* starts with the page number */
	PAGE_FRAME_BYTES = PAGE_FRAME_HEADER_BYTES + PAGE_BYTES
};

/*
 * Store the checksum in a page. is_swapped says that the WAL was created on a host with the other
 * byte order.
 */
void page_format_seal(uint8_t page[PAGE_BYTES], uint32_t number, bool is_swapped);

/* Return whether the checksum of a page matches its contents and its number, which starts at 1. */
bool page_format_is_intact(const uint8_t page[PAGE_BYTES], uint32_t number);

/* Return the page number in the header of a WAL frame. */
uint32_t page_format_frame_number(const uint8_t header[PAGE_FRAME_HEADER_BYTES]);

/* Return whether the WAL frame with this header is the last one of a commit. */
bool page_format_ends_commit(const uint8_t header[PAGE_FRAME_HEADER_BYTES]);

#endif
