/*
 * The format is described in https://www.sqlite.org/walformat.html. All versions of SQLite share
 * it, because they may use one database at the same time.
 *
 * The index consists of 32 KB blocks. Each lists the page numbers of up to 4096 frames, followed by
 * a hash table over that list. The table depends only on the list, so this module builds its own
 * from the frame headers and compares the two. It reads each frame header only once.
 *
 * Other processes may append frames or restart the WAL meanwhile. Appending leaves the entries of
 * committed frames alone, and a restart changes the header first. A difference therefore means
 * damage only if the header has not changed.
 */
#include "storage/page_index.h"

#include <endian.h>
#include <sqlite3.h>
#include <stdatomic.h>
#include <string.h>

#include "base/assert.h"
#include "base/mem.h"
#include "storage/page_format.h"

#include "base/banned.h"

enum {
	BLOCK_FRAMES = 4096,
	SLOTS = 8192,
	HASH_FACTOR = 383,
	PREFIX_WORDS = 34, /* in the first block, struct prefix takes the place of as many frames */
	FRAME_SALT_AT = 8,
	FRAMES_PER_READ = 8
};

struct page_index_block {
	uint32_t pages[BLOCK_FRAMES];
	uint16_t slots[SLOTS]; /* position among the block's frames, from 1; 0 if unused */
};

struct header {
	uint32_t version, unused, change_count;
	uint8_t is_initialized, is_big_endian;
	uint16_t page_bytes;
	uint32_t frame_count, page_count, frame_sum[2];
	uint64_t salt;
	uint32_t sum[2];
};

struct prefix {
	struct header headers[2];
	uint32_t copied_count; /* frames that a checkpoint has copied to the database file */
	uint32_t locks[9];
};

static_assert(sizeof(struct prefix) == PREFIX_WORDS * sizeof(uint32_t), "SQLite's layout");

/* Return a block of the shared index, or NULL if it does not exist. */
static void *map_block(sqlite3_file *db, size_t number)
{
	volatile void *block = NULL;
	int code =
		db->pMethods->xShmMap(db, (int)number, sizeof(struct page_index_block), 0, &block);

	return code == SQLITE_OK ? (void *)(uintptr_t)block : NULL;
}

/* --- The private copy. Frames are numbered from 0. */

static size_t block_of(uint32_t frame)
{
	return ((size_t)frame + PREFIX_WORDS) / BLOCK_FRAMES;
}

/* Return the position in `pages` of the first frame of a block. */
static size_t start_of(size_t block)
{
	return block == 0 ? PREFIX_WORDS : 0;
}

static size_t position_of(uint32_t frame)
{
	return ((size_t)frame + PREFIX_WORDS) % BLOCK_FRAMES;
}

static int64_t offset_of(uint32_t frame)
{
	return PAGE_WAL_HEADER_BYTES + (int64_t)frame * PAGE_FRAME_BYTES;
}

static void add_frame(struct page_index *index, uint32_t page)
{
	size_t number = block_of(index->frame_count), at = position_of(index->frame_count);
	size_t slot = page * HASH_FACTOR % SLOTS;
	struct page_index_block *block;

	if (number == index->block_cap) {
		index->block_cap = number + 1;
		index->blocks = mem_resize(index->blocks, index->block_cap, sizeof(*block));
	}
	block = &index->blocks[number];
	if (at == start_of(number))
		memset(block->slots, 0, sizeof(block->slots));
	while (block->slots[slot] != 0)
		slot = (slot + 1) % SLOTS;
	block->pages[at] = page;
	block->slots[slot] = (uint16_t)(at - start_of(number) + 1);
	index->frame_count++;
}

/* Add the frames up to `count` from the WAL. */
static int read_frames(struct page_index *index, sqlite3_file *wal, uint32_t count)
{
	uint8_t frames[FRAMES_PER_READ][PAGE_FRAME_BYTES];

	while (index->frame_count < count) {
		uint32_t left = count - index->frame_count;
		int wanted = left < FRAMES_PER_READ ? (int)left : FRAMES_PER_READ;
		int code = wal->pMethods->xRead(wal, frames, wanted * PAGE_FRAME_BYTES,
						offset_of(index->frame_count));

		if (code != SQLITE_OK)
			return code;
		for (int i = 0; i < wanted; i++) {
			if (memcmp(&frames[i][FRAME_SALT_AT], &index->salt, sizeof(index->salt)) !=
			    0)
				return SQLITE_CORRUPT;
			add_frame(index, page_format_frame_number(frames[i]));
		}
	}
	return SQLITE_OK;
}

/* Return whether no later frame holds the same page. */
static bool is_current(const struct page_index *index, uint32_t frame, uint32_t page)
{
	for (size_t number = block_of(frame); number <= block_of(index->frame_count - 1);
	     number++) {
		const struct page_index_block *block = &index->blocks[number];

		for (size_t slot = page * HASH_FACTOR % SLOTS; block->slots[slot] != 0;
		     slot = (slot + 1) % SLOTS) {
			size_t at = start_of(number) + block->slots[slot] - 1;

			if (block->pages[at] == page &&
			    (number > block_of(frame) || at > position_of(frame)))
				return false;
		}
	}
	return true;
}

/* --- Comparisons. They return SQLITE_CORRUPT for a difference. */

/* Compare the first `count` frames of a block. Slots of later frames count as unused. */
static bool is_same_block(const struct page_index_block *own, const struct page_index_block *shared,
			  size_t start, uint16_t count)
{
	uint16_t difference = 0;

	for (size_t i = 0; i < SLOTS; i++) {
		uint16_t slot = shared->slots[i];

		difference |= (uint16_t)(own->slots[i] ^ (slot > count ? 0 : slot));
	}
	return difference == 0 &&
	       memcmp(&own->pages[start], &shared->pages[start], count * sizeof(uint32_t)) == 0;
}

static int compare_blocks(const struct page_index *index, sqlite3_file *db)
{
	size_t left = index->frame_count;

	for (size_t number = 0; left > 0; number++) {
		const struct page_index_block *shared = map_block(db, number);
		size_t start = start_of(number);
		size_t count = left < BLOCK_FRAMES - start ? left : BLOCK_FRAMES - start;

		if (shared == NULL ||
		    !is_same_block(&index->blocks[number], shared, start, (uint16_t)count))
			return SQLITE_CORRUPT;
		left -= count;
	}
	return SQLITE_OK;
}

/* Check that the database file really has the first `count` frames, which SQLite then ignores. */
static int compare_copied(struct page_index *index, sqlite3_file *db, sqlite3_file *wal,
			  uint32_t count)
{
	if (count > index->frame_count)
		return SQLITE_CORRUPT;
	for (; index->copied_count < count; index->copied_count++) {
		uint32_t frame = index->copied_count;
		uint32_t page = index->blocks[block_of(frame)].pages[position_of(frame)];
		uint8_t logged[PAGE_TRAILER_BYTES], copied[PAGE_TRAILER_BYTES];
		int code;

		if (!is_current(index, frame, page))
			continue;
		code = wal->pMethods->xRead(wal, logged, PAGE_TRAILER_BYTES,
					    offset_of(frame + 1) - PAGE_TRAILER_BYTES);
		if (code == SQLITE_OK)
			code = db->pMethods->xRead(db, copied, PAGE_TRAILER_BYTES,
						   (int64_t)page * PAGE_BYTES - PAGE_TRAILER_BYTES);
		if (code != SQLITE_OK)
			return code;
		if (memcmp(logged, copied, PAGE_TRAILER_BYTES) != 0)
			return SQLITE_CORRUPT;
	}
	return SQLITE_OK;
}

static int compare(struct page_index *index, sqlite3_file *db, sqlite3_file *wal,
		   const struct prefix *seen)
{
	const struct header *header = &seen->headers[0];
	int code;

	if (header->salt != index->salt || header->frame_count < index->frame_count)
		index->frame_count = index->copied_count = 0;
	index->salt = header->salt;
	if (header->frame_count == 0)
		return SQLITE_OK;
	code = read_frames(index, wal, header->frame_count);
	if (code == SQLITE_OK)
		code = compare_blocks(index, db);
	return code == SQLITE_OK ? compare_copied(index, db, wal, seen->copied_count) : code;
}

void page_index_release(struct page_index *index)
{
	mem_free(index->blocks);
	*index = (struct page_index){ .blocks = NULL };
}

int page_index_verify(struct page_index *index, sqlite3_file *db, sqlite3_file *wal)
{
	struct prefix *shared = map_block(db, 0), seen;
	int code;

	if (shared == NULL)
		return SQLITE_IOERR_SHMMAP;
	seen = *shared;
	atomic_thread_fence(memory_order_seq_cst);
	if (memcmp(&seen.headers[0], &seen.headers[1], sizeof(struct header)) != 0)
		return SQLITE_BUSY;
	code = compare(index, db, wal, &seen);
	if (code != SQLITE_CORRUPT && code != SQLITE_IOERR_SHORT_READ)
		return code;
	index->frame_count = index->copied_count = 0;
	atomic_thread_fence(memory_order_seq_cst);
	/*
	 * SQLite rebuilds the index if the two headers differ. Change the second, because running
	 * transactions rely on the first.
	 */
	if (memcmp(seen.headers, shared->headers, sizeof(seen.headers)) == 0)
		shared->headers[1].is_initialized = 0;
	return SQLITE_BUSY;
}

uint32_t page_index_frame_count(sqlite3_file *db)
{
	const struct header *header = map_block(db, 0);

	return header == NULL ? 0 : header->frame_count;
}

bool page_index_is_swapped(sqlite3_file *db)
{
	const struct header *header = map_block(db, 0);

	/* The first frame starts a new WAL, in the byte order of this host. */
	return header != NULL && header->frame_count > 0 &&
	       header->is_big_endian != (BYTE_ORDER == BIG_ENDIAN);
}
