/*
 * Finds the unused pages in the SQLite database of a local: store, and gives their disk blocks back
 * to the file system.
 *
 * SQLite lists its free pages in a chain of "trunk" pages, each of which holds the numbers of
 * "leaf" pages (https://www.sqlite.org/fileformat2.html, section 1.5). A leaf has no contents, and
 * SQLite reuses it without reading it, so a hole can replace it.
 */
#include "storage/free_pages.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>

#include "base/mem.h"
#include "codec/wire.h"
#include "os/clock.h"
#include "os/fd.h"
#include "storage/page_format.h"

#include "base/banned.h"

static constexpr size_t PAGE_COUNT_AT = 28; /* the first trunk and the free count follow */
static constexpr uint64_t BLOCK_BYTES = 4096;

static int fail_damaged(struct err *err)
{
	return err_set(err, -EBADMSG, "the list of free pages is damaged");
}

static int read_page(int fd, uint32_t number, uint8_t page[static PAGE_BYTES], struct err *err)
{
	const int64_t size = fd_read_at(fd, page, PAGE_BYTES, (uint64_t)(number - 1) * PAGE_BYTES);

	if (size < 0)
		return err_set_errno(err, (int)size);
	return size == PAGE_BYTES && page_format_is_intact(page, number) ? 0 : fail_damaged(err);
}

/* Note the leaves of the trunk *number, and set *number to the next trunk, or to 0. */
static int read_trunk(struct free_pages *pages, int fd, uint32_t *number, struct err *err)
{
	uint8_t page[PAGE_BYTES];
	const int r = read_page(fd, *number, page, err);
	struct wire w;

	if (r < 0)
		return r;
	w = wire_reader(span_of(page, PAGE_BYTES - PAGE_TRAILER_BYTES));
	*number = wire_u32(&w);
	pages->free_count++;
	for (uint32_t left = wire_u32(&w); left > 0; left--) {
		const uint32_t leaf = wire_u32(&w); /* 0 beyond the end of the page */

		if (leaf < 2 || leaf > pages->page_count)
			return fail_damaged(err);
		pages->bits[leaf / CHAR_BIT] |= (uint8_t)(1 << leaf % CHAR_BIT);
		pages->free_count++;
	}
	return 0;
}

int free_pages_read(struct free_pages *out, int fd, struct err *err)
{
	uint8_t page[PAGE_BYTES];
	uint32_t trunk, expected_count;
	struct wire w;
	int r = read_page(fd, 1, page, err);

	*out = (struct free_pages){};
	if (r < 0)
		return r;
	w = wire_reader(span_from(span_of(page, PAGE_BYTES), PAGE_COUNT_AT));
	out->page_count = wire_u32(&w);
	trunk = wire_u32(&w);
	expected_count = wire_u32(&w);
	out->bits = mem_zalloc(out->page_count / CHAR_BIT + 1, 1);
	while (r == 0 && trunk != 0 && out->free_count < expected_count)
		r = read_trunk(out, fd, &trunk, err);
	if (r == 0 && (trunk != 0 || out->free_count != expected_count))
		return fail_damaged(err);
	return r;
}

void free_pages_release(struct free_pages *pages)
{
	mem_free(pages->bits);
}

bool free_pages_has(const struct free_pages *pages, uint32_t number)
{
	return number <= pages->page_count &&
	       (pages->bits[number / CHAR_BIT] >> number % CHAR_BIT & 1) != 0;
}

static bool is_free_block(const struct free_pages *pages, uint64_t offset)
{
	for (uint64_t at = offset; at < offset + BLOCK_BYTES; at += PAGE_BYTES)
		if (!free_pages_has(pages, (uint32_t)(at / PAGE_BYTES + 1)))
			return false;
	return true;
}

int free_pages_punch(const struct free_pages *pages, int fd, uint64_t *offset, uint64_t deadline_ms,
		     struct err *err)
{
	while (*offset < (uint64_t)pages->page_count * PAGE_BYTES) {
		const uint64_t start = *offset;
		uint64_t end = start;

		while (is_free_block(pages, end))
			end += BLOCK_BYTES;
		*offset = end + BLOCK_BYTES;
		if (end == start)
			continue;
		if (fallocate(fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, (off_t)start,
			      (off_t)(end - start)) < 0)
			return errno == EOPNOTSUPP ? 0 : err_set_errno(err, -errno);
		if (clock_now_ms() >= deadline_ms)
			return 1;
	}
	return 0;
}
