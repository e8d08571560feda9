/*
 * Tests of small files stored as two copies. Corruption of one copy is tolerated, and corruption of
 * both is detected.
 */
#include "storage/mirrored_file.h"

#include <errno.h>
#include <fcntl.h>

#include "os/fd.h"

#include "unit/unit.h"

enum {
	FILE_BYTES = 8192
};

/*
 * Corrupt size bytes at offset at, load the file, and restore the bytes. Return the load's result.
 */
static int load_hurt(const struct unit_dir *dir, const char *bytes, size_t at, size_t size,
		     struct buf *out)
{
	char *path = unit_path(dir, "file");
	char bad[FILE_BYTES / 2];
	int fd = fd_open(path, O_WRONLY, 0), r;

	for (size_t i = 0; i < size; i++)
		bad[i] = (char)(bytes[at + i] ^ 0x5a);
	assert_int_equal(fd_write_at(fd, span_of(bad, size), at), 0);
	buf_reset(out);
	free(path);
	r = mirrored_file_load(dir->path, "file", out, NULL);
	assert_int_equal(fd_write_at(fd, span_of(bytes + at, size), at), 0);
	fd_release(fd);
	return r;
}

static void test_mirrored_file__one_copy_is_enough(void **state)
{
	struct unit_dir dir = unit_dir_make_fast();
	char *path = unit_path(&dir, "file"), bytes[FILE_BYTES];
	struct buf out = BUF_INIT(100);
	int fd;

	(void)state;
	assert_int_equal(mirrored_file_load(dir.path, "file", &out, NULL), -ENOENT);
	assert_int_equal(mirrored_file_save(dir.path, "file", SPAN_LITERAL("old"), NULL), 0);
	assert_int_equal(mirrored_file_save(dir.path, "file", SPAN_LITERAL("something"), NULL), 0);
	assert_int_equal(mirrored_file_load(dir.path, "file", &out, NULL), 0);
	assert_span(buf_span(&out), "something");
	fd = fd_open(path, O_RDONLY, 0);
	assert_int_equal(fd_read_full(fd, bytes, sizeof(bytes)), FILE_BYTES);
	fd_release(fd);
	for (size_t at = 0; at < FILE_BYTES; at++) {
		assert_int_equal(load_hurt(&dir, bytes, at, 1, &out), 1);
		assert_span(buf_span(&out), "something");
	}
	assert_int_equal(load_hurt(&dir, bytes, 0, FILE_BYTES / 2, &out), 1);
	assert_span(buf_span(&out), "something");
	assert_int_equal(load_hurt(&dir, bytes, FILE_BYTES / 2 - 1, 2, &out), -EBADMSG);
	assert_int_equal(out.size, 0);
	buf_release(&out);
	free(path);
	unit_dir_remove(&dir);
}

static void test_mirrored_file__a_truncated_file_is_rejected_or_read_intact(void **state)
{
	struct unit_dir dir = unit_dir_make_fast();
	char *path = unit_path(&dir, "file");
	struct buf out = BUF_INIT(100);

	(void)state;
	assert_int_equal(mirrored_file_save(dir.path, "file", SPAN_LITERAL("something"), NULL), 0);
	for (int size = FILE_BYTES - 1; size >= 0; size -= 61) {
		int r;

		assert_int_equal(truncate(path, size), 0);
		buf_reset(&out);
		r = mirrored_file_load(dir.path, "file", &out, NULL);
		assert_int_equal(r, size < FILE_BYTES / 2 ? -EBADMSG : 1);
		if (r == 1)
			assert_span(buf_span(&out), "something");
	}
	buf_release(&out);
	free(path);
	unit_dir_remove(&dir);
}
