/*
 * The layout of the SQLite files of a local store, and the checksum at the end of each page. See
 * https://www.sqlite.org/fileformat2.html for SQLite's part.
 *
 * SQLite leaves the last 16 bytes of each page alone:
 *
 *	8 bytes   XXH64 of the bytes before it, seeded with the page number
 *	8 bytes   a correction that cancels the effect of the hash on the checksum of a WAL frame
 *
 * SQLite computes the checksum of a frame before it hands the page to the file. The correction
 * keeps that checksum valid, so that any build of SQLite can recover and checkpoint the WAL.
 */
#ifndef STORAGE_PAGE_FORMAT_H
#define STORAGE_PAGE_FORMAT_H

#include <stdbool.h>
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

#endif
