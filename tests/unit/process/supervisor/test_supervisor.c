/*
 * Tests of running commands under a supervisor. tests/e2e/dlock/dlock.bats covers the cases in
 * which the supervisor's own processes are killed.
 */
#include "process/supervisor/supervisor.h"

#include <poll.h>
#include <stdint.h>
#include <stdio.h>
#include <unistd.h>

#include "unit/unit.h"

#include "base/num.h"
#include "os/clock.h"

enum {
	LONG_MS = 60000
};

static struct supervisor *open_with(const char *script, uint64_t grace_ms,
				    enum supervisor_leftovers leftovers)
{
	static char shell[] = "/bin/sh", flag[] = "-c", text[256];
	static char *argv[] = { shell, flag, text, NULL };
	struct supervisor *l;
	struct supervisor_config config = { .argv = argv,
					    .grace_ms = grace_ms,
					    .leftovers = leftovers,
					    .liveness_fd = -1,
					    .has_line = true };

	sigemptyset(&config.mask);
	(void)snprintf(text, sizeof(text), "%s", script);
	assert_int_equal(supervisor_open(&l, &config, NULL), 0);
	return l;
}

static struct supervisor *open_supervisor(const char *script, uint64_t grace_ms)
{
	return open_with(script, grace_ms, SUPERVISOR_LEAVE_DAEMONS);
}

static struct supervisor_result wait_for_end(struct supervisor *l)
{
	struct pollfd news = { .fd = supervisor_fd(l), .events = POLLIN };
	struct supervisor_result result;

	while (!supervisor_has_ended(l, &result))
		(void)poll(&news, 1, (int)supervisor_left_ms(l));
	supervisor_free(l);
	return result;
}

static struct supervisor_result run(const char *script, uint64_t time_ms, uint64_t grace_ms)
{
	struct supervisor *l = open_supervisor(script, grace_ms);
	uint64_t now_ms = clock_now_ms();

	supervisor_extend(l, now_ms + time_ms, now_ms + time_ms + grace_ms);
	supervisor_run(l, (const char *const[]){ "A=1", "B=2", NULL });
	return wait_for_end(l);
}

static void test_supervisor__a_timely_command_returns_its_exit_status(void **state)
{
	struct supervisor_result result = run("exit $((A + B))", LONG_MS, LONG_MS);

	(void)state;
	assert_int_equal(result.end, SUPERVISOR_DONE);
	assert_int_equal(result.code, 3);
	assert_int_equal(result.left, 0);
}

static void test_supervisor__expiry_kills_all_descendants(void **state)
{
	uint64_t now_ms = clock_now_ms();
	struct supervisor *l;
	int ends[2];
	char byte;

	(void)state;
	assert_int_equal(pipe(ends), 0);
	assert_int_equal(dup2(ends[1], 9), 9);
	/* Both ignore SIGTERM, and one is an orphan. */
	l = open_supervisor("trap '' TERM; (tail -f /dev/null &); echo >&9; exec tail -f /dev/null",
			    100);
	supervisor_extend(l, now_ms + LONG_MS, now_ms + LONG_MS);
	supervisor_run(l, (const char *const[]){ NULL });
	assert_int_equal(read(ends[0], &byte, 1), 1);
	now_ms = clock_now_ms();
	supervisor_extend(l, now_ms, now_ms + 100);
	assert_int_equal(wait_for_end(l).end, SUPERVISOR_EXPIRED);
	/* End of file shows that no process has the pipe open. */
	(void)close(ends[1]);
	(void)close(9);
	assert_int_equal(read(ends[0], &byte, 1), 0);
	(void)close(ends[0]);
}

/*
 * A background process left by a command that exited with status 3. It holds the write end of a
 * pipe, and the test holds the read end.
 */
struct leftover {
	struct supervisor *supervisor;
	int pipe;
	char name[32]; /* " (PID)", as the supervisor reports it */
	pid_t pid;
};

static struct leftover leave_behind(const char *prefix, enum supervisor_leftovers leftovers)
{
	uint64_t now_ms = clock_now_ms(), pid = 0;
	struct leftover left;
	char script[256], line[32] = "";
	int ends[2];

	assert_int_equal(pipe(ends), 0);
	assert_int_equal(dup2(ends[1], 9), 9);
	(void)close(ends[1]);
	(void)snprintf(script, sizeof(script),
		       "%s sh -c 'echo $$ >&9; exec tail -f /dev/null' & exit 3", prefix);
	left.supervisor = open_with(script, 100, leftovers);
	(void)close(9);
	supervisor_extend(left.supervisor, now_ms + LONG_MS, now_ms + LONG_MS);
	supervisor_run(left.supervisor, (const char *const[]){ NULL });
	left.pipe = ends[0];
	assert_true(read(left.pipe, line, sizeof(line) - 1) > 1);
	assert_int_equal(num_parse(span_of(line, strcspn(line, "\n")), 2, INT32_MAX, &pid), 0);
	left.pid = (pid_t)pid;
	(void)snprintf(left.name, sizeof(left.name), " (%d)", left.pid);
	return left;
}

static bool is_alive(const struct leftover *left)
{
	struct pollfd end = { .fd = left->pipe };

	return poll(&end, 1, 0) == 0;
}

static void wait_until_dead(const struct leftover *left)
{
	struct pollfd end = { .fd = left->pipe };

	assert_int_equal(poll(&end, 1, LONG_MS), 1);
	(void)close(left->pipe);
}

static void test_supervisor__leftover_processes_are_awaited_and_reported(void **state)
{
	const enum supervisor_leftovers modes[] = { SUPERVISOR_LEAVE_DAEMONS, SUPERVISOR_WAIT };

	(void)state;
	for (size_t i = 0; i < 2; i++) {
		struct leftover left = leave_behind(i == 0 ? "" : "setsid", modes[i]);
		struct pollfd news = { .fd = supervisor_fd(left.supervisor), .events = POLLIN };
		struct supervisor_result result;
		const char *names;

		do {
			(void)poll(&news, 1, LONG_MS);
			assert_false(supervisor_has_ended(left.supervisor, &result));
			names = supervisor_awaited_names(left.supervisor);
		} while (names == NULL);
		assert_non_null(strstr(names, left.name));
		assert_null(supervisor_awaited_names(left.supervisor));
		assert_true(is_alive(&left));
		supervisor_signal(left.supervisor, SIGINT, true); /* ignored by a background job */
		result = wait_for_end(left.supervisor);
		assert_int_equal(result.end, SUPERVISOR_DONE);
		assert_int_equal(result.code, 3);
		assert_int_equal(result.left, 0);
		wait_until_dead(&left);
	}
}

static void test_supervisor__a_daemon_is_left_running_and_reported(void **state)
{
	struct leftover left = leave_behind("setsid", SUPERVISOR_LEAVE_DAEMONS);
	struct supervisor_result result = wait_for_end(left.supervisor);

	(void)state;
	assert_int_equal(result.end, SUPERVISOR_DONE);
	assert_int_equal(result.code, 3);
	assert_int_equal(result.left, 1);
	assert_non_null(strstr(result.names, left.name));
	assert_true(is_alive(&left));
	assert_int_equal(kill(left.pid, SIGKILL), 0);
	wait_until_dead(&left);
}

static void test_supervisor__leftover_processes_can_be_kept_or_killed(void **state)
{
	struct leftover left = leave_behind("", SUPERVISOR_LEAVE);
	struct supervisor_result result = wait_for_end(left.supervisor);

	(void)state;
	assert_int_equal(result.code, 3);
	assert_true(is_alive(&left));
	assert_int_equal(kill(left.pid, SIGKILL), 0);
	wait_until_dead(&left);
	left = leave_behind("setsid", SUPERVISOR_KILL);
	result = wait_for_end(left.supervisor);
	assert_int_equal(result.end, SUPERVISOR_DONE);
	assert_int_equal(result.code, 3);
	assert_int_equal(result.left, 1);
	wait_until_dead(&left);
}

/* Without a grace period, SIGKILL is due together with SIGTERM, as it is after a stall. */
static void test_supervisor__leftovers_that_get_no_sigterm_are_counted(void **state)
{
	struct supervisor *l = open_with("tail -f /dev/null & exit 3", 0, SUPERVISOR_KILL);
	uint64_t end_ms = clock_now_ms() + LONG_MS;

	(void)state;
	supervisor_extend(l, end_ms, end_ms);
	supervisor_run(l, (const char *const[]){ NULL });
	assert_int_equal(wait_for_end(l).left, 1);
}

static void test_supervisor__awaited_leftovers_are_killed_on_expiry(void **state)
{
	struct leftover left = leave_behind("trap '' TERM; setsid", SUPERVISOR_WAIT);
	uint64_t now_ms = clock_now_ms();

	(void)state;
	supervisor_extend(left.supervisor, now_ms, now_ms + 100);
	assert_int_equal(wait_for_end(left.supervisor).end, SUPERVISOR_EXPIRED);
	wait_until_dead(&left);
}

static void test_supervisor__a_command_is_not_started_after_its_deadline(void **state)
{
	struct supervisor_result result = run("exit 3", 0, 0);

	(void)state;
	assert_int_equal(result.end, SUPERVISOR_EXPIRED);
}

static void test_supervisor__it_can_be_freed_without_running_the_command(void **state)
{
	(void)state;
	supervisor_free(open_supervisor("exit 3", LONG_MS));
	supervisor_free(NULL);
}
