/*
 * Tests of the sources that a shared key may be read from. Reading must never block indefinitely.
 */
#include "os/key_file.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>

#include "base/mem.h"
#include "unit/unit.h"

#define KEY "0123456789abcdef"

static void test_key_file__an_anonymous_pipe_is_accepted_but_a_fifo_is_not(void **state)
{
	struct buf key = BUF_INIT(LIMIT_KEY_FILE_BYTES);
	struct unit_dir dir = unit_dir_make();
	char *named = unit_path(&dir, "pipe"), path[64];
	int ends[2];

	(void)state;
	assert_int_equal(mkfifo(named, 0600), 0);
	assert_int_equal(key_file_read(named, KEY_FILE_BYTES_MIN, &key, NULL), -ESPIPE);
	assert_int_equal(pipe2(ends, O_CLOEXEC), 0); /* like the shell's <(...) */
	assert_int_equal(write(ends[1], KEY "\n", sizeof(KEY)), sizeof(KEY));
	assert_int_equal(close(ends[1]), 0);
	(void)snprintf(path, sizeof(path), "/proc/self/fd/%d", ends[0]);
	assert_int_equal(key_file_read(path, KEY_FILE_BYTES_MIN, &key, NULL), 0);
	assert_true(unit_same(buf_span(&key), SPAN_LITERAL(KEY)));
	assert_int_equal(close(ends[0]), 0);
	buf_release(&key);
	mem_free(named);
	unit_dir_remove(&dir);
}

static void test_key_file__only_the_line_ending_is_removed(void **state)
{
	struct buf key = BUF_INIT(LIMIT_KEY_FILE_BYTES);
	struct unit_dir dir = unit_dir_make();
	char *path = unit_path(&dir, "key");
	int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);

	(void)state;
	assert_int_equal(write(fd, KEY "\0\r\n", sizeof(KEY) + 2), sizeof(KEY) + 2);
	assert_int_equal(close(fd), 0);
	assert_int_equal(key_file_read(path, KEY_FILE_BYTES_MIN, &key, NULL), 0);
	assert_true(unit_same(buf_span(&key), SPAN_LITERAL(KEY "\0")));
	buf_release(&key);
	mem_free(path);
	unit_dir_remove(&dir);
}
