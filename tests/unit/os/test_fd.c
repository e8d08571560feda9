/*
 * Tests of the descriptor wrappers, which handle short reads and writes and return negative errno
 * values.
 */
#include "os/fd.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <poll.h>
#include <pthread.h>
#include <sched.h>
#include <signal.h>
#include <sys/time.h>
#include <unistd.h>

#include "unit/unit.h"

enum {
	PIPED_BYTES = 1 << 20
};

static void test_fd__a_private_descriptor_is_close_on_exec(void **state)
{
	int high = fcntl(1, F_DUPFD, 9), copy = fd_keep_private(1);

	(void)state;
	assert_true(copy > 2);
	assert_int_equal(fcntl(copy, F_GETFD), FD_CLOEXEC);
	assert_int_equal(fcntl(1, F_GETFD), 0);
	assert_int_equal(fd_keep_private(high), high);
	assert_int_equal(fcntl(high, F_GETFD), FD_CLOEXEC);
	assert_int_equal(fd_close(copy), 0);
	assert_int_equal(fd_close(high), 0);
	assert_int_equal(fd_keep_private(high), -EBADF);
}

static void test_fd__read_full_joins_partial_reads_from_a_pipe(void **state)
{
	char bytes[10];
	int ends[2];

	(void)state;
	assert_int_equal(pipe(ends), 0);
	for (const char *piece = "abcdef"; *piece != '\0'; piece++)
		assert_int_equal(fd_write(ends[1], span_of(piece, 1)), 0);
	fd_release(ends[1]);
	assert_int_equal(fd_read_full(ends[0], bytes, 4), 4);
	assert_memory_equal(bytes, "abcd", 4);
	assert_int_equal(fd_read_full(ends[0], bytes, sizeof(bytes)), 2);
	assert_int_equal(fd_read_full(ends[0], bytes, sizeof(bytes)), 0);
	fd_release(ends[0]);
}

static void test_fd__stat_agrees_with_libc(void **state)
{
	int fd = fd_open("/proc/self/exe", O_RDONLY, 0);
	struct stat ours, wanted;

	(void)state;
	assert_int_equal(fd_stat(fd, &ours), 0);
	assert_int_equal(fstat(fd, &wanted), 0);
	assert_int_equal(ours.st_ino, wanted.st_ino);
	assert_int_equal(ours.st_mode, wanted.st_mode);
	assert_int_equal(ours.st_size, wanted.st_size);
	assert_int_equal(ours.st_ctim.tv_nsec, wanted.st_ctim.tv_nsec);
	fd_release(fd);
	assert_int_equal(fd_stat(fd, &ours), -EBADF);
}

static volatile sig_atomic_t leased;

static void give_lease_back(int number)
{
	(void)number;
	(void)fcntl(leased, F_SETLEASE, F_UNLCK);
}

/* Samba and the NFS server hold file leases on behalf of their clients. */
static void test_fd__a_non_blocking_open_waits_for_a_lease_break(void **state)
{
	struct sigaction giving = { .sa_handler = give_lease_back }, before;
	struct unit_dir dir = unit_dir_make();
	char *path = unit_path(&dir, "leased");
	bool has_lease;
	int fd;

	(void)state;
	leased = fd_open(path, O_RDWR | O_CREAT, 0600);
	assert_int_equal(sigaction(SIGIO, &giving, &before), 0);
	has_lease = fcntl(leased, F_SETLEASE, F_WRLCK) == 0;
	fd = fd_open(path, O_RDONLY | O_NONBLOCK, 0);
	assert_true(fd >= 0);
	fd_release(fd);
	fd_release(leased);
	assert_int_equal(sigaction(SIGIO, &before, NULL), 0);
	free(path);
	unit_dir_remove(&dir);
	if (!has_lease)
		skip(); /* not every file system supports leases */
}

static void test_fd__waits_for_leases_share_a_limit(void **state)
{
	struct sigaction ignoring = { .sa_handler = SIG_IGN }, before;
	struct unit_dir dir = unit_dir_make();
	char *path = unit_path(&dir, "leased");
	int holder = fd_open(path, O_RDWR | O_CREAT, 0600);
	bool has_lease;

	(void)state;
	assert_int_equal(sigaction(SIGIO, &ignoring, &before), 0);
	has_lease = fcntl(holder, F_SETLEASE, F_WRLCK) == 0;
	fd_limit_lease_waits(100);
	/* With a limit for each open, this would outlast the lease. */
	for (int i = 0; i < 1000 && has_lease; i++)
		assert_int_equal(fd_open(path, O_RDONLY | O_NONBLOCK, 0), -EAGAIN);
	fd_limit_lease_waits(INT64_MAX);
	fd_release(holder);
	assert_int_equal(sigaction(SIGIO, &before, NULL), 0);
	free(path);
	unit_dir_remove(&dir);
	if (!has_lease)
		skip(); /* not every file system supports leases */
}

static void test_fd__open_of_a_missing_file_returns_enoent(void **state)
{
	struct unit_dir dir = unit_dir_make();
	char *path = unit_path(&dir, "none");

	(void)state;
	assert_int_equal(fd_open(path, O_RDONLY, 0), -ENOENT);
	free(path);
	unit_dir_remove(&dir);
}

static void test_fd__descriptors_are_opened_close_on_exec(void **state)
{
	int fd = fd_open("/dev/null", O_RDONLY, 0);

	(void)state;
	assert_true(fd >= 0);
	assert_true(fcntl(fd, F_GETFD) & FD_CLOEXEC);
	fd_release(fd);
}

static void test_fd__a_write_to_a_full_device_returns_enospc(void **state)
{
	int fd = fd_open("/dev/full", O_WRONLY, 0);

	(void)state;
	assert_true(fd >= 0);
	assert_int_equal(fd_write(fd, SPAN_LITERAL("x")), -ENOSPC);
	fd_release(fd);
}

static void test_fd__an_empty_write_succeeds_on_any_descriptor(void **state)
{
	(void)state;
	assert_int_equal(fd_write(-1, SPAN_LITERAL("")), 0);
}

static void test_fd__a_closed_descriptor_is_an_error(void **state)
{
	char byte;

	(void)state;
	assert_int_equal(fd_read(-1, &byte, 1), -EBADF);
	assert_int_equal(fd_write(-1, SPAN_LITERAL("x")), -EBADF);
	assert_int_equal(fd_sync(-1), -EBADF);
}

static void test_fd__closing_minus_one_does_nothing(void **state)
{
	(void)state;
	assert_int_equal(fd_close(-1), 0);
}

/* Start reading only when the pipe is full, so that the writer has to wait. */
static void *read_late(void *arg)
{
	const int *ends = arg;
	struct pollfd room = { .fd = ends[1], .events = POLLOUT };
	char bytes[4096];
	uint64_t sum = 0;
	int64_t n;

	while (poll(&room, 1, 0) != 0)
		(void)sched_yield();
	while (sum < PIPED_BYTES && (n = fd_read(ends[0], bytes, sizeof(bytes))) > 0)
		sum += (uint64_t)n;
	assert_int_equal(sum, PIPED_BYTES);
	return NULL;
}

static void test_fd__a_write_waits_for_a_slow_reader_of_a_non_blocking_pipe(void **state)
{
	char *bytes = calloc(1, PIPED_BYTES);
	pthread_t reader;
	int ends[2];

	(void)state;
	assert_non_null(bytes);
	assert_int_equal(pipe(ends), 0);
	assert_int_equal(fcntl(ends[1], F_SETFL, O_NONBLOCK), 0);
	assert_int_equal(pthread_create(&reader, NULL, read_late, ends), 0);
	assert_int_equal(fd_write(ends[1], span_of(bytes, PIPED_BYTES)), 0);
	pthread_join(reader, NULL);
	fd_release(ends[0]);
	fd_release(ends[1]);
	free(bytes);
}

static int late_end = -1;

static void write_one_byte(int number)
{
	(void)number;
	if (fd_write(late_end, SPAN_LITERAL("x")) < 0)
		_exit(2);
}

static void read_before_there_is_something(void *arg)
{
	struct itimerval soon = { .it_value = { .tv_usec = 20000 } };
	char byte;
	int ends[2];

	(void)arg;
	if (pipe(ends) < 0 || dup2(ends[0], STDIN_FILENO) < 0 ||
	    fcntl(STDIN_FILENO, F_SETFL, O_NONBLOCK) < 0)
		_exit(2);
	late_end = ends[1];
	(void)signal(SIGALRM, write_one_byte);
	(void)setitimer(ITIMER_REAL, &soon, NULL);
	_exit(fd_read(STDIN_FILENO, &byte, 1) == 1 ? 0 : 1);
}

static void test_fd__a_read_waits_for_a_non_blocking_standard_input(void **state)
{
	struct unit_child child;

	(void)state;
	unit_fork(&child, read_before_there_is_something, NULL);
	assert_int_equal(unit_exit_code(&child), 0);
}

static void open_without_standard(void *arg)
{
	struct unit_dir *dir = arg;
	char *path = unit_path(dir, "file");
	int fd;

	for (fd = 0; fd <= STDERR_FILENO; fd++)
		(void)close(fd); /* may be closed already */
	if (fd_guard_standard() < 0)
		_exit(2);
	fd = fd_open(path, O_CREAT | O_WRONLY, 0600);
	free(path);
	_exit(fd > STDERR_FILENO ? 0 : 1);
}

static void test_fd__the_guard_keeps_files_off_descriptors_0_to_2(void **state)
{
	struct unit_dir dir = unit_dir_make();
	struct unit_child child;

	(void)state;
	unit_fork(&child, open_without_standard, &dir);
	assert_int_equal(unit_exit_code(&child), 0);
	unit_dir_remove(&dir);
}

static void write_past_the_guard(void *arg)
{
	(void)arg;
	(void)close(STDOUT_FILENO);
	if (fd_guard_standard() < 0)
		_exit(2);
	_exit(fd_write(STDOUT_FILENO, SPAN_LITERAL("x")) == -EBADF ? 0 : 1);
}

static void test_fd__writing_to_a_closed_stdout_is_an_error(void **state)
{
	struct unit_child child;

	(void)state;
	unit_fork(&child, write_past_the_guard, NULL);
	assert_int_equal(unit_exit_code(&child), 0);
}

static void test_fd__the_guard_leaves_open_descriptors_alone(void **state)
{
	int before = fd_open("/dev/null", O_RDONLY, 0), after;

	(void)state;
	fd_release(before);
	assert_int_equal(fd_guard_standard(), 0);
	after = fd_open("/dev/null", O_RDONLY, 0);
	assert_int_equal(after, before);
	fd_release(after);
}

static void test_fd__a_vectored_write_is_contiguous(void **state)
{
	struct unit_dir dir = unit_dir_make();
	char *path = unit_path(&dir, "file"), bytes[8];
	struct iovec pieces[] = { { bytes, 0 }, { (char[]){ "abc" }, 3 }, { (char[]){ "de" }, 2 } };
	int fd = fd_open(path, O_RDWR | O_CREAT, 0600);

	(void)state;
	assert_int_equal(fd_write_pieces_at(fd, pieces, 3, 2), 0);
	assert_int_equal(fd_write_at(fd, SPAN_LITERAL("xy"), 0), 0);
	assert_int_equal(fd_sync_data(fd), 0);
	assert_int_equal(fd_read_at(fd, bytes, sizeof(bytes), 1), 6);
	assert_memory_equal(bytes, "yabcde", 6);
	fd_release(fd);
	free(path);
	unit_dir_remove(&dir);
}

static void test_fd__positional_reads_stop_at_end_of_file(void **state)
{
	struct unit_dir dir = unit_dir_make_fast();
	char *path = unit_path(&dir, "file");
	int fd = fd_open(path, O_RDWR | O_CREAT, 0600);
	char bytes[20];
	int64_t cached;

	(void)state;
	assert_true(fd >= 0);
	assert_int_equal(fd_write(fd, SPAN_LITERAL("0123456789")), 0);
	assert_int_equal(fd_read_some_at(fd, bytes, sizeof(bytes), 6), 4);
	assert_memory_equal(bytes, "6789", 4);
	assert_int_equal(fd_read_some_at(fd, bytes, sizeof(bytes), 10), 0);
	cached = fd_read_cached_at(fd, bytes, sizeof(bytes), 7);
	assert_true(cached == 3 || cached == 0 || cached == -EOPNOTSUPP);
	assert_int_equal(fd_check_name(fd), 0);
	assert_int_equal(unlink(path), 0);
	assert_int_equal(fd_check_name(fd), -ESTALE);
	assert_int_equal(fd_close(fd), 0);
	free(path);
	unit_dir_remove(&dir);
}
