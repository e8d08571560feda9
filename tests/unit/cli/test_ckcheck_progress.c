/*
 * Tests of the progress line that ckcheck shows during long operations.
 */
#include "cli/progress.h"

#include <fcntl.h>
#include <signal.h>

#include "os/log.h"
#include "unit/unit.h"

enum {
	MIB = 1 << 20
};

static uint64_t count(const void *context, int dir, const atomic_bool *is_ending)
{
	sigset_t blocked;

	(void)dir;
	(void)is_ending;
	/* Only the main thread may receive a signal, because it defers signals during a rename. */
	assert_int_equal(pthread_sigmask(SIG_BLOCK, NULL, &blocked), 0);
	assert_true(sigismember(&blocked, SIGINT));
	return *(const uint64_t *)context;
}

/* Read from the descriptor until the output contains wanted. */
static void expect_drawn(int from, const char *wanted)
{
	char text[4096];
	size_t size = 0;
	ssize_t n;

	do {
		n = read(from, text + size, sizeof(text) - 1 - size);
		assert_true(n > 0);
		size += (size_t)n;
		text[size] = '\0';
	} while (strstr(text, wanted) == NULL);
}

static void draw(void *arg)
{
	static const uint64_t total = 3 * MIB;
	struct progress p = { .count = count, .context = &total };
	int ends[2];

	(void)arg;
	log_open("tool");
	assert_int_equal(pipe2(ends, O_CLOEXEC), 0);
	assert_int_equal(dup2(ends[1], STDERR_FILENO), STDERR_FILENO);
	progress_start(&p, PROGRESS_ON);
	progress_add(&p, "a/subdir/whose/name/would/fill/the/line/b/c\033", MIB);
	expect_drawn(ends[0], "tool: 1.0 MiB of 3.0 MiB, ");
	expect_drawn(ends[0], " left: whose/name/would/fill/the/line/b/c\\x1b\r");
	progress_end(&p);
	expect_drawn(ends[0], "\r\033[K");
}

static void test_progress__the_line_shows_bytes_done_time_left_and_current_file(void **state)
{
	struct unit_child child;

	(void)state;
	unit_fork(&child, draw, NULL);
	assert_int_equal(unit_exit_code(&child), 0);
}
