/*
 * Tests of giving the space of deleted rows back to the file system.
 */
#include "storage/rows.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>

#include "base/mem.h"
#include "os/fd.h"
#include "storage/free_pages.h"
#include "storage/page_format.h"

#include "unit/unit.h"

static constexpr int64_t MIB = 1 << 20;
static constexpr int64_t BLOBS = 200; /* half of them are too large for a rebuild */
static constexpr size_t BLOB_BYTES = 100000;

static struct unit_dir dir;
static char *path;

static struct rows *open_rows(void)
{
	struct rows *rows;

	assert_int_equal(rows_open(&rows, &(struct rows_config){ .path = path }, NULL), 0);
	return rows;
}

static struct span contents_of(int64_t id)
{
	static char bytes[BLOB_BYTES];

	return span_of(memset(bytes, (int)id, sizeof(bytes)), sizeof(bytes));
}

/* Write or delete every step-th blob from first on. */
static void change(struct rows *rows, int64_t first, int64_t step, bool deletes)
{
	assert_int_equal(rows_begin(rows, ROWS_WRITE, NULL), 0);
	for (int64_t id = first; id < BLOBS; id += step)
		assert_int_equal(deletes ? rows_delete(rows, id, NULL)
					 : rows_put(rows, id, contents_of(id), NULL),
				 0);
	assert_int_equal(rows_commit(rows, NULL), 0);
}

static void assert_blob(struct rows *rows, int64_t id)
{
	struct buf value = BUF_INIT(BLOB_BYTES);

	assert_int_equal(rows_get(rows, id, &value, NULL), 0);
	assert_true(span_equal(buf_span(&value), contents_of(id)));
	buf_release(&value);
}

static void assert_intact(struct rows *rows, int64_t end, int64_t step)
{
	assert_int_equal(rows_begin(rows, ROWS_READ, NULL), 0);
	for (int64_t id = 0; id < end; id += step)
		assert_blob(rows, id);
	assert_int_equal(rows_verify(rows, NULL), 0);
	rows_end(rows);
}

static int shrink(struct rows *rows)
{
	uint64_t position = 0;
	int r;

	while ((r = rows_shrink(rows, &position, NULL)) > 0)
		continue;
	return r;
}

static struct stat stat_database(void)
{
	struct stat st;

	assert_int_equal(stat(path, &st), 0);
	return st;
}

static struct rows *create(void)
{
	struct rows *rows;

	dir = unit_dir_make_fast();
	path = unit_path(&dir, "s.db");
	rows = open_rows();
	change(rows, 0, 1, /* deletes */ false);
	return rows;
}

static void destroy(struct rows *rows)
{
	rows_free(rows);
	mem_free(path);
	unit_dir_remove(&dir);
}

static void test_rows_shrink__holes_can_be_reused_and_rebuilt(void **)
{
	struct rows *rows = create();

	change(rows, 1, 2, /* deletes */ true);
	assert_int_equal(shrink(rows), 0);
	assert_in_range(stat_database().st_blocks * 512, 9 * MIB, 12 * MIB);
	assert_true(stat_database().st_size > 19 * MIB);
	assert_intact(rows, BLOBS, 2);
	change(rows, BLOBS / 2 + 1, 2, /* deletes */ false);
	assert_intact(rows, BLOBS, 2);
	change(rows, 20, 1, /* deletes */ true);
	assert_int_equal(shrink(rows), 0);
	assert_true(stat_database().st_size < MIB);
	rows_free(rows);
	rows = open_rows();
	assert_intact(rows, 20, 2);
	destroy(rows);
}

static void test_rows_shrink__a_reader_keeps_the_pages_of_its_snapshot(void **)
{
	struct rows *rows = create(), *reader = open_rows();

	assert_int_equal(rows_begin(reader, ROWS_READ, NULL), 0);
	change(rows, 1, 2, /* deletes */ true);
	assert_int_equal(shrink(rows), -EAGAIN);
	for (int64_t id = 0; id < BLOBS; id++)
		assert_blob(reader, id);
	rows_end(reader);
	assert_int_equal(shrink(rows), 0);
	assert_intact(reader, BLOBS, 2);
	rows_free(reader);
	destroy(rows);
}

static void test_rows_shrink__a_list_that_contradicts_its_count_is_refused(void **)
{
	constexpr size_t free_count_end = 39;
	struct rows *rows = create();
	struct free_pages unused;
	uint8_t page[PAGE_BYTES];
	int fd;

	change(rows, 1, 2, /* deletes */ true);
	assert_int_equal(shrink(rows), 0);
	rows_free(rows);
	fd = fd_open(path, O_RDWR, 0);
	assert_int_equal(fd_read_at(fd, page, sizeof(page), 0), sizeof(page));
	page[free_count_end] ^= 1;
	page_format_seal(page, 1, /* is_swapped */ false);
	assert_int_equal(fd_write_at(fd, span_of(page, sizeof(page)), 0), 0);
	assert_int_equal(free_pages_read(&unused, fd, NULL), -EBADMSG);
	free_pages_release(&unused);
	fd_release(fd);
	destroy(NULL);
}
