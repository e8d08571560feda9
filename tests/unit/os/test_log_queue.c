/*
 * Tests of the log queue. Each runs in a child whose standard error is a pipe or socket that the
 * test does not read until the child has logged everything.
 */
#include "os/log_queue.h"

#include <fcntl.h>
#include <sys/socket.h>
#include <sys/wait.h>

#include "base/assert.h"
#include "base/exit.h"
#include "unit/fake_clock.h"
#include "unit/unit.h"

enum {
	LINE_BYTES = 100,
	LINES = 3 * LOG_QUEUE_BYTES / LINE_BYTES
};

struct flood {
	pid_t pid;
	FILE *log;
	uint64_t dropped;
};

static void add_notice(struct buf *line, uint64_t dropped)
{
	buf_addf(line, "dropped %llu\n", (unsigned long long)dropped);
}

static void say(const char *line, bool is_urgent)
{
	if (!log_queue_write(span_str(line), is_urgent))
		_exit(1);
}

/* Start a child that logs numbered lines and calls finish. Return once it has logged them. */
static struct flood start_flood(bool is_socket, void (*finish)(void))
{
	char line[LINE_BYTES + 1];
	int log[2], done[2];
	struct flood f;

	assert_int_equal(is_socket ? socketpair(AF_UNIX, SOCK_STREAM, 0, log) : pipe(log), 0);
	assert_int_equal(pipe(done), 0);
	fflush(NULL);
	f.pid = fork();
	if (f.pid == 0) {
		alarm(60);
		fake_clock_start(); /* a flush waits for the reader, however slow it is */
		dup2(log[1], STDERR_FILENO);
		log_queue_open(add_notice);
		for (int i = 0; i < LINES; i++) {
			(void)snprintf(line, sizeof(line), "%0*d\n", LINE_BYTES - 1, i);
			say(line, false);
		}
		f.dropped = log_queue_dropped();
		if (write(done[1], &f.dropped, sizeof(f.dropped)) > 0)
			finish();
		_exit(1);
	}
	close(done[1]);
	assert_int_equal(read(done[0], &f.dropped, sizeof(f.dropped)), sizeof(f.dropped));
	assert_int_equal(fcntl(log[1], F_GETFL) & O_NONBLOCK, 0);
	close(done[0]);
	close(log[1]);
	f.log = fdopen(log[0], "r");
	return f;
}

static void expect_exit(struct flood *f, int code)
{
	int status;

	assert_int_equal(waitpid(f->pid, &status, 0), f->pid);
	assert_true(WIFEXITED(status));
	assert_int_equal(WEXITSTATUS(status), code);
	fclose(f->log);
}

/* Check that each line is in its place or counted by a notice, and that only last follows them. */
static void expect_log(const struct flood *f, const char *last)
{
	uint64_t next = 0, dropped = 0;
	char line[512];

	while (next < LINES) {
		assert_non_null(fgets(line, sizeof(line), f->log));
		if (strncmp(line, "dropped ", 8) == 0) {
			uint64_t count = strtoull(line + 8, NULL, 10);

			dropped += count;
			next += count;
		} else {
			assert_int_equal(strlen(line), LINE_BYTES);
			assert_int_equal(strtoull(line, NULL, 10), next++);
		}
	}
	assert_in_range(dropped, 1, LINES - LOG_QUEUE_BYTES / 2 / LINE_BYTES);
	assert_int_equal(dropped, f->dropped);
	if (last != NULL) {
		assert_non_null(fgets(line, sizeof(line), f->log));
		assert_non_null(strstr(line, last));
	}
	assert_null(fgets(line, sizeof(line), f->log));
}

static void exit_normally(void)
{
	exit(0);
}

static void exit_with_error(void)
{
	say("fatal\n", true);
	log_queue_flush();
	_exit(EXIT_IO);
}

static void fail_assertion(void)
{
	assert_failed("broken", "file", 1, "function");
}

static void log_in_child(void)
{
	pid_t pid = fork();
	int status;

	if (pid == 0) {
		int null = open("/dev/null", O_WRONLY);

		dup2(null, STDERR_FILENO);
		say("an inherited queue would be full\n", false);
		_exit(log_queue_dropped() != 0);
	}
	if (waitpid(pid, &status, 0) == pid && status == 0)
		exit(0);
}

static void test_log_queue__lines_keep_their_order_and_drops_are_counted(void **state)
{
	(void)state;
	for (int is_socket = 0; is_socket <= 1; is_socket++) {
		struct flood f = start_flood(is_socket, exit_normally);

		expect_log(&f, NULL);
		expect_exit(&f, 0);
	}
}

static void test_log_queue__an_urgent_line_fits_into_a_full_queue(void **state)
{
	struct flood f = start_flood(false, exit_with_error);

	(void)state;
	expect_log(&f, "fatal\n");
	expect_exit(&f, EXIT_IO);
}

static void test_log_queue__a_failed_assertion_follows_the_queued_lines(void **state)
{
	struct flood f = start_flood(false, fail_assertion);

	(void)state;
	expect_log(&f, "assertion failed: broken\n");
	expect_exit(&f, EXIT_INTERNAL);
}

static void exit_as_time_passes(void)
{
	fake_clock_set_step_us(10000);
	exit_normally();
}

static void fail_as_time_passes(void)
{
	fake_clock_set_step_us(10000);
	fail_assertion();
}

static void test_log_queue__a_stalled_reader_does_not_prevent_an_exit(void **state)
{
	struct flood exiting = start_flood(false, exit_as_time_passes);
	struct flood failing = start_flood(false, fail_as_time_passes);

	(void)state;
	expect_exit(&exiting, 0);
	expect_exit(&failing, EXIT_INTERNAL);
}

static void test_log_queue__a_child_starts_with_an_empty_queue(void **state)
{
	struct flood f = start_flood(false, log_in_child);

	(void)state;
	expect_log(&f, NULL);
	expect_exit(&f, 0);
}
