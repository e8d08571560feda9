/*
 * Tests of snapshot files: chunks round-trip, and corruption is always detected.
 */
#include "storage/snapshot_file.h"

#include <errno.h>
#include <fcntl.h>

#include "base/mem.h"
#include "os/fd.h"

#include "unit/full_disk.h"
#include "unit/unit.h"

static void write_three(const struct unit_dir *dir, uint64_t index)
{
	struct snapshot_writer w;

	assert_int_equal(snapshot_write_open(&w, dir->path, index), 0);
	assert_int_equal(snapshot_write(&w, SPAN_LITERAL("one")), 0);
	assert_int_equal(snapshot_write(&w, SPAN_LITERAL("two")), 0);
	assert_int_equal(snapshot_write(&w, SPAN_LITERAL("three")), 0);
	assert_true(snapshot_find(dir->path, index + 1) < index);
	assert_int_equal(snapshot_write_end(&w), 0);
	snapshot_write_release(&w);
}

/* Read a snapshot and return its number of chunks, or the first error. */
static int read_all(const char *path)
{
	static const char *const pieces[] = { "one", "two", "three" };
	struct buf b = BUF_INIT(100);
	struct snapshot_reader s;
	int r = snapshot_read_open(&s, path), count = 0;

	while (r == 0 && (r = snapshot_read(&s, &b)) > 0) {
		assert_span(buf_span(&b), pieces[count]);
		count++;
		r = 0;
	}
	snapshot_read_release(&s);
	buf_release(&b);
	return r < 0 ? r : count;
}

static void test_snapshot_file__corruption_and_truncation_are_always_detected(void **state)
{
	struct unit_dir dir = unit_dir_make_fast();
	char bytes[1000], *path = snapshot_path(dir.path, 7);
	int64_t size;
	int fd;

	(void)state;
	write_three(&dir, 7);
	assert_int_equal(read_all(path), 3);
	fd = fd_open(path, O_RDWR, 0);
	size = fd_read_full(fd, bytes, sizeof(bytes));
	for (int64_t at = 0; at < size; at++) {
		char bad = (char)(bytes[at] ^ 0x10);

		assert_int_equal(fd_write_at(fd, span_of(&bad, 1), (uint64_t)at), 0);
		assert_int_equal(read_all(path), -EBADMSG);
		assert_int_equal(fd_write_at(fd, span_of(&bytes[at], 1), (uint64_t)at), 0);
	}
	while (size > 0) {
		assert_int_equal(ftruncate(fd, --size), 0);
		assert_int_equal(read_all(path), -EBADMSG);
	}
	fd_release(fd);
	mem_free(path);
	unit_dir_remove(&dir);
}

static void test_snapshot_file__only_a_complete_snapshot_gets_its_final_name(void **state)
{
	struct unit_dir dir = unit_dir_make_fast();
	struct snapshot_writer w;
	char *part = snapshot_part_path(dir.path, 12), *path = snapshot_path(dir.path, 9);
	char *left = unit_path(&dir, "snapshot.00000000000000ff.new");

	(void)state;
	write_three(&dir, 7);
	write_three(&dir, 9);
	assert_int_equal(snapshot_write_open(&w, dir.path, 11), 0);
	assert_int_equal(snapshot_write(&w, SPAN_LITERAL("x")), 0);
	assert_int_equal(snapshot_find(dir.path, UINT64_MAX), 9);
	assert_int_equal(snapshot_find(dir.path, 9), 7);
	snapshot_write_release(&w);
	assert_int_equal(unit_dir_entries(&dir, false), 2);
	assert_int_equal(rename(path, part), 0);
	assert_int_equal(snapshot_find(dir.path, UINT64_MAX), 7);
	assert_int_equal(snapshot_accept(dir.path, 12), 0);
	assert_int_equal(snapshot_find(dir.path, UINT64_MAX), 12);
	write_three(&dir, 9);
	assert_int_equal(rename(path, left), 0); /* as left by a killed writer */
	snapshot_clean(dir.path, 12);
	assert_int_equal(unit_dir_entries(&dir, false), 2);
	snapshot_sweep(dir.path);
	assert_int_equal(unit_dir_entries(&dir, false), 1);
	mem_free(part);
	mem_free(path);
	free(left);
	unit_dir_remove(&dir);
}

static void test_snapshot_file__a_full_disk_preserves_the_previous_snapshot(void **state)
{
	(void)state;
	for (uint64_t fail = 1; fail <= 6; fail++) {
		struct unit_dir dir = unit_dir_make_fast();
		struct snapshot_writer w;
		int r;

		write_three(&dir, 7);
		assert_int_equal(snapshot_write_open(&w, dir.path, 8), 0);
		full_disk_at_call(fail);
		r = snapshot_write(&w, SPAN_LITERAL("x"));
		if (r == 0)
			r = snapshot_write_end(&w);
		full_disk_at_call(0);
		snapshot_write_release(&w);
		assert_true(r == 0 || fail <= 4);
		if (r < 0 && fail < 4)
			assert_int_equal(snapshot_find(dir.path, UINT64_MAX), 7);
		unit_dir_remove(&dir);
	}
}

static void test_snapshot_file__a_received_snapshot_and_then_its_name_are_synced(void **state)
{
	struct unit_dir dir = unit_dir_make_fast();
	char *path = snapshot_path(dir.path, 7), *part = snapshot_part_path(dir.path, 7);

	(void)state;
	write_three(&dir, 7);
	assert_int_equal(rename(path, part), 0);
	full_disk_at_call(1);
	assert_int_equal(snapshot_accept(dir.path, 7), -ENOSPC);
	assert_int_equal(access(part, F_OK), 0);
	full_disk_at_call(2);
	assert_int_equal(snapshot_accept(dir.path, 7), -ENOSPC);
	assert_int_equal(access(path, F_OK), 0);
	mem_free(part);
	mem_free(path);
	unit_dir_remove(&dir);
}

static void test_snapshot_file__a_missing_or_foreign_piece_is_detected(void **state)
{
	struct unit_dir dir = unit_dir_make_fast();
	struct buf piece = BUF_INIT(100);

	(void)state;
	for (int is_foreign = 0; is_foreign <= 1; is_foreign++) {
		struct snapshot_writer w;
		struct snapshot_reader s;
		char *path = snapshot_path(dir.path, is_foreign ? 8 : 7);

		assert_int_equal(snapshot_write_open(&w, dir.path, is_foreign ? 8 : 7), 0);
		w.index = 7;
		assert_int_equal(snapshot_write(&w, SPAN_LITERAL("one")), 0);
		if (is_foreign)
			w.index++;
		else
			w.number++;
		assert_int_equal(snapshot_write_end(&w), 0);
		snapshot_write_release(&w);
		assert_int_equal(snapshot_read_open(&s, path), 0);
		assert_int_equal(snapshot_read(&s, &piece), 1);
		assert_int_equal(snapshot_read(&s, &piece), -EBADMSG);
		snapshot_read_release(&s);
		mem_free(path);
	}
	buf_release(&piece);
	unit_dir_remove(&dir);
}
