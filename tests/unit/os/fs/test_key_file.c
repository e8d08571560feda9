/*
 * Tests of the sources that a shared key may be read from. Reading must never block indefinitely.
 */
#include "os/fs/key_file.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>

#include "base/mem.h"
#include "os/thread.h"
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

struct reader {
	pthread_t thread;
	char path[64];
	struct buf key;
	int result;
};

static void *read_key(void *arg)
{
	struct reader *r = arg;

	r->result = key_file_read(r->path, 1, &r->key, NULL);
	return NULL;
}

/* Let several threads read one pipe under two names, while text is written byte by byte. */
static void expect_in_all_threads(struct span text, int result)
{
	struct reader readers[8];
	const size_t count = ARRAY_COUNT(readers);
	int ends[2];

	assert_int_equal(pipe2(ends, O_CLOEXEC), 0);
	for (size_t i = 0; i < count; i++) {
		buf_init(&readers[i].key, LIMIT_KEY_FILE_BYTES);
		(void)snprintf(readers[i].path, sizeof(readers[i].path), "%s/fd/%d",
			       i % 2 == 0 ? "/dev" : "/proc/self", ends[0]);
		assert_int_equal(thread_start(&readers[i].thread, NULL, read_key, &readers[i]), 0);
	}
	for (size_t i = 0; i < text.len; i++)
		assert_int_equal(write(ends[1], text.data + i, 1), 1);
	assert_int_equal(close(ends[1]), 0);
	for (size_t i = 0; i < count; i++)
		assert_int_equal(pthread_join(readers[i].thread, NULL), 0);
	for (size_t i = 0; i < count; i++) {
		assert_int_equal(readers[i].result, result);
		assert_true(result < 0 || unit_same(buf_span(&readers[i].key), text));
		buf_release(&readers[i].key);
	}
	assert_int_equal(close(ends[0]), 0);
}

static void test_key_file__every_thread_gets_the_whole_of_a_pipe(void **state)
{
	(void)state;
	expect_in_all_threads(SPAN_LITERAL(KEY), 0);
	expect_in_all_threads(SPAN_LITERAL("another pipe under the same names"), 0);
}

static void test_key_file__the_rest_of_an_oversized_pipe_is_not_a_key(void **state)
{
	char text[LIMIT_KEY_FILE_BYTES + 100];

	(void)state;
	memset(text, 'k', sizeof(text));
	expect_in_all_threads(span_of(text, LIMIT_KEY_FILE_BYTES), 0);
	expect_in_all_threads(span_of(text, sizeof(text)), -EMSGSIZE);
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

/* Kubernetes publishes a secret through two links, in a sticky directory that all can write. */
static void test_key_file__the_links_of_a_kubernetes_volume_are_followed(void **state)
{
	struct buf key = BUF_INIT(LIMIT_KEY_FILE_BYTES);
	struct unit_dir dir = unit_dir_make();
	char *path = unit_path(&dir, "key"), *top = unit_path(&dir, ".");
	int dir_fd = open(top, O_RDONLY | O_CLOEXEC), fd;

	(void)state;
	assert_int_equal(fchmod(dir_fd, 01777), 0);
	assert_int_equal(mkdirat(dir_fd, "..2026", 0755), 0);
	fd = openat(dir_fd, "..2026/key", O_WRONLY | O_CREAT | O_CLOEXEC, 0440);
	assert_int_equal(write(fd, KEY, strlen(KEY)), strlen(KEY));
	assert_int_equal(close(fd), 0);
	assert_int_equal(symlinkat("..2026", dir_fd, "..data"), 0);
	assert_int_equal(symlinkat("..data/key", dir_fd, "key"), 0);
	assert_int_equal(key_file_read(path, KEY_FILE_BYTES_MIN, &key, NULL), 0);
	assert_true(unit_same(buf_span(&key), SPAN_LITERAL(KEY)));
	assert_int_equal(unlinkat(dir_fd, "..2026/key", 0), 0);
	assert_int_equal(unlinkat(dir_fd, "..2026", AT_REMOVEDIR), 0);
	assert_int_equal(close(dir_fd), 0);
	buf_release(&key);
	mem_free(top);
	mem_free(path);
	unit_dir_remove(&dir);
}

static void test_key_file__an_endless_file_is_refused(void **state)
{
	struct buf key = BUF_INIT(LIMIT_KEY_FILE_BYTES);

	(void)state;
	assert_int_equal(key_file_read("/dev/zero", 0, &key, NULL), -EMSGSIZE);
	buf_release(&key);
}
