/*
 * Tests how a supervisor reacts to signals, deadlines and the death of its own processes. All
 * processes share a clock that only the test advances.
 */
#include "process/supervisor/supervisor.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sched.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <time.h>

#include "process/supervisor/supervisor_shared.h"

#include "unit/unit.h"

/* The host has been up for longer than the longest timeout of poll(2). */
#define START_MS (1ULL << 32)
#define TERM_MS (START_MS + 1000000)
#define KILL_MS (START_MS + 2000000)

static struct {
	_Atomic uint64_t now_ms;
	_Atomic int guard_timeout_ms, parent_timeout_ms; /* of their latest waits */
	_Atomic unsigned parent_waits;
	_Atomic bool is_parent_held; /* the parent does not return from its wait */
	_Atomic pid_t lone_guard; /* a guard that has noticed the exit of its owner */
} *shared;
static bool guard_hangs; /* a new guard inherits this */

int poll(struct pollfd *fds, nfds_t count, int timeout_ms)
{
	const struct timespec timeout = { timeout_ms / 1000, timeout_ms % 1000 * 1000000L };
	char name[16] = "";
	int ready;

	(void)prctl(PR_GET_NAME, name);
	if (strcmp(name, DESCENDANTS_GUARD_NAME) == 0 && guard_hangs)
		pause();
	if (strcmp(name, DESCENDANTS_GUARD_NAME) == 0 && count > 1)
		shared->guard_timeout_ms = timeout_ms;
	if (strcmp(name, DESCENDANTS_GUARD_NAME) == 0 && fds[0].fd < 0)
		shared->lone_guard = getpid();
	if (strcmp(name, SUPERVISOR_PARENT_NAME) == 0) {
		shared->parent_timeout_ms = timeout_ms;
		shared->parent_waits++;
	}
	ready = ppoll(fds, count, timeout_ms < 0 ? NULL : &timeout, NULL);
	while (strcmp(name, SUPERVISOR_PARENT_NAME) == 0 && shared->is_parent_held)
		(void)sched_yield();
	return ready;
}

int clock_gettime(clockid_t clock, struct timespec *out)
{
	uint64_t ms = shared == NULL ? 0 : shared->now_ms;

	(void)clock;
	*out = (struct timespec){ (time_t)(ms / 1000), (long)(ms % 1000) * 1000000 };
	return 0;
}

static int setup_all(void **state)
{
	(void)state;
	shared = mmap(NULL, sizeof(*shared), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1,
		      0);
	return shared == MAP_FAILED;
}

/* A shell that waits for one background process. */
struct job {
	struct supervisor *supervisor;
	pid_t parent, command, background;
	struct supervisor_result result;
};

static int prepare_command(void *arg)
{
	for (int number = SIGHUP; number <= SIGTERM; number++)
		(void)signal(number, SIG_DFL); /* a shell cannot trap an ignored signal */
	return dup2(*(int *)arg, STDOUT_FILENO) < 0 ? -errno : 0;
}

static struct job start(const char *traps, enum supervisor_leftovers leftovers)
{
	static char shell[] = "/bin/sh", flag[] = "-c", script[256];
	static char *argv[] = { shell, flag, script, NULL };
	int ends[2];
	struct supervisor_config config = { .argv = argv,
					    .grace_ms = KILL_MS - START_MS,
					    .leftovers = leftovers,
					    .liveness_fd = -1,
					    .before_exec = prepare_command,
					    .arg = &ends[1] };
	char line[64] = "";
	struct job j;

	shared->now_ms = START_MS;
	(void)snprintf(script, sizeof(script),
		       "%s\nsh -c 'echo $0 $$; "
		       "exec tail -f /dev/null >/dev/null' \"$PPID $$\" & wait",
		       traps);
	assert_int_equal(pipe2(ends, O_CLOEXEC), 0);
	assert_int_equal(supervisor_open(&j.supervisor, &config, NULL), 0);
	close(ends[1]);
	assert_int_equal(supervisor_left_ms(j.supervisor), UINT64_MAX);
	supervisor_extend(j.supervisor, TERM_MS, KILL_MS);
	supervisor_run(j.supervisor, (const char *const[]){ NULL });
	assert_true(read(ends[0], line, sizeof(line) - 1) > 0);
	close(ends[0]);
	assert_int_equal(sscanf(line, "%d %d %d", &j.parent, &j.command, &j.background), 3);
	return j;
}

/* Wait for the result. Return whether the background process was left running, and kill it. */
static bool finish(struct job *j)
{
	struct pollfd news = { .fd = supervisor_fd(j->supervisor), .events = POLLIN };
	bool was_left;

	while (!supervisor_has_ended(j->supervisor, &j->result))
		assert_int_equal(poll(&news, 1, 60000), 1);
	was_left = kill(j->background, SIGKILL) == 0;
	supervisor_free(j->supervisor);
	while (wait(NULL) > 0)
		; /* this process may have adopted it */
	return was_left;
}

static void test_supervisor_events__a_terminated_command_leaves_nothing_running(void **state)
{
	static const struct {
		const char *traps;
		int signal;
		unsigned code;
		bool is_left;
	} cases[] = { { "trap 'exit 0' TERM", SIGTERM, 0, false },
		      { "trap 'exit 0' INT", SIGINT, 0, false },
		      { "trap 'exit 0' QUIT", SIGQUIT, 0, false },
		      { "trap 'exit 0' HUP", SIGHUP, 0, false },
		      { "trap 'exit 0' USR1", SIGUSR1, 0, true },
		      { "trap 'exit 137' USR1", SIGUSR1, 137, false },
		      { "", SIGUSR1, 128 + SIGUSR1, false } };

	(void)state;
	for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
		struct job j = start(cases[i].traps, SUPERVISOR_LEAVE_AFTER_SUCCESS);

		supervisor_signal(j.supervisor, cases[i].signal, false);
		assert_int_equal(finish(&j), cases[i].is_left);
		assert_int_equal(j.result.end, SUPERVISOR_DONE);
		assert_int_equal(j.result.code, cases[i].code);
		assert_int_equal(j.result.was_killed, cases[i].code != 0);
	}
}

static void test_supervisor_events__awaited_processes_end_with_a_terminated_command(void **state)
{
	struct job j = start("", SUPERVISOR_WAIT);

	(void)state;
	supervisor_signal(j.supervisor, SIGHUP, false);
	assert_false(finish(&j));
	j = start("", SUPERVISOR_KILL);
	assert_int_equal(kill(j.command, SIGKILL), 0);
	assert_false(finish(&j));
}

static void test_supervisor_events__an_exit_at_the_deadline_is_too_late(void **state)
{
	(void)state;
	for (uint64_t ms = TERM_MS - 1; ms <= TERM_MS; ms++) {
		struct job j = start("trap 'exit 0' USR1", SUPERVISOR_LEAVE);

		shared->now_ms = ms;
		(void)kill(j.command, SIGUSR1); /* it may have been terminated already */
		assert_int_equal(finish(&j), ms < TERM_MS);
		assert_int_equal(j.result.end, ms < TERM_MS ? SUPERVISOR_DONE : SUPERVISOR_EXPIRED);
	}
}

static void test_supervisor_events__an_earlier_deadline_takes_effect_at_once(void **state)
{
	struct job j = start("", SUPERVISOR_WAIT);

	(void)state;
	assert_int_equal(supervisor_left_ms(j.supervisor),
			 KILL_MS + 2 * SUPERVISOR_LATE_MS - START_MS);
	assert_false(supervisor_has_failed(j.supervisor));
	supervisor_extend(j.supervisor, START_MS, KILL_MS);
	assert_false(finish(&j));
	assert_int_equal(j.result.end, SUPERVISOR_EXPIRED);
	j = start("trap '' TERM", SUPERVISOR_WAIT);
	supervisor_extend(j.supervisor, START_MS, START_MS);
	assert_false(finish(&j));
	assert_int_equal(j.result.code, 128 + SIGKILL);
}

static void test_supervisor_events__the_guard_resumes_a_stopped_parent(void **state)
{
	struct job j = start("", SUPERVISOR_WAIT);

	(void)state;
	assert_int_equal(kill(j.parent, SIGSTOP), 0);
	supervisor_signal(j.supervisor, SIGTERM, false);
	assert_false(finish(&j));
	assert_int_equal(j.result.end, SUPERVISOR_DONE);
	assert_int_equal(shared->guard_timeout_ms, KILL_MS + SUPERVISOR_LATE_MS - START_MS);
}

static void test_supervisor_events__the_guard_cleans_up_after_a_killed_parent(void **state)
{
	struct job j = start("", SUPERVISOR_LEAVE);
	siginfo_t guard;

	(void)state;
	assert_int_equal(kill(j.parent, SIGKILL), 0);
	assert_int_equal(waitid(P_ALL, 0, &guard, WEXITED | WNOWAIT), 0);
	assert_int_equal(kill(j.background, 0), -1);
	assert_false(finish(&j));
	assert_int_equal(j.result.end, SUPERVISOR_EXPIRED);
	assert_int_equal(j.result.code, 128 + SIGKILL);
}

static void test_supervisor_events__the_longest_timeout_of_poll_is_still_finite(void **state)
{
	struct job j = start("", SUPERVISOR_LEAVE);

	(void)state;
	shared->now_ms = TERM_MS - INT32_MAX;
	supervisor_signal(j.supervisor, SIGCONT, false); /* makes the parent read the clock again */
	supervisor_signal(j.supervisor, SIGTERM, false);
	assert_true(finish(&j));
	assert_int_equal(shared->parent_timeout_ms, INT32_MAX);
}

static void test_supervisor_events__opening_needs_no_command_and_ignores_an_old_errno(void **state)
{
	const struct supervisor_config config = { .liveness_fd = -1, .has_line = true };
	struct supervisor *supervisor;

	(void)state;
	errno = EIO;
	assert_int_equal(supervisor_open(&supervisor, &config, NULL), 0);
	supervisor_free(supervisor);
}

/* Messages for a parent that is stuck would fill the pipe, and then block the owner. */
static void test_supervisor_events__a_later_deadline_does_not_wake_the_parent(void **state)
{
	struct job j = start("", SUPERVISOR_LEAVE);

	(void)state;
	shared->parent_waits = 0;
	for (uint64_t ms = 0; ms < 100; ms++)
		supervisor_extend(j.supervisor, TERM_MS + ms, KILL_MS + ms);
	supervisor_signal(j.supervisor, SIGTERM, false);
	assert_true(finish(&j));
	assert_in_range(shared->parent_waits, 0, 99);
}

static void test_supervisor_events__the_owner_acts_on_time_if_the_guard_hangs(void **state)
{
	struct job j;

	(void)state;
	guard_hangs = true;
	j = start("", SUPERVISOR_LEAVE);
	guard_hangs = false;
	assert_int_equal(kill(j.parent, SIGKILL), 0);
	shared->now_ms += supervisor_left_ms(j.supervisor);
	assert_false(finish(&j));
	assert_int_equal(j.result.end, SUPERVISOR_EXPIRED);
}

/* Set the time, signal a process, and wait until the parent has reacted or the job has ended. */
static void signal_at(struct job *j, uint64_t ms, pid_t pid, int number)
{
	shared->now_ms = ms;
	assert_int_equal(kill(pid, number), 0);
	while (shared->parent_timeout_ms != (int)(KILL_MS - ms) &&
	       !supervisor_has_ended(j->supervisor, &j->result))
		(void)sched_yield();
}

static void test_supervisor_events__a_late_extension_spares_no_leftover(void **state)
{
	struct job j = start("trap '' TERM; trap 'exit 0' USR1", SUPERVISOR_LEAVE);

	(void)state;
	signal_at(&j, TERM_MS + 1, j.parent, SIGCHLD);
	supervisor_extend(j.supervisor, KILL_MS, KILL_MS);
	signal_at(&j, TERM_MS + 2, j.command, SIGUSR1);
	shared->now_ms = KILL_MS;
	(void)kill(j.parent, SIGCHLD);
	assert_false(finish(&j));
}

/* Start a job whose owner is another process. That owner holds the parent up, and then exits. */
static struct job start_without_owner(void)
{
	struct job j;
	int ends[2];
	pid_t owner;

	shared->parent_timeout_ms = shared->lone_guard = 0;
	assert_int_equal(prctl(PR_SET_CHILD_SUBREAPER, 1UL), 0);
	assert_int_equal(pipe2(ends, O_CLOEXEC), 0);
	owner = fork();
	if (owner == 0) {
		j = start("trap 'exit 0' USR1", SUPERVISOR_LEAVE);
		while (shared->parent_timeout_ms != TERM_MS - START_MS)
			(void)sched_yield();
		shared->is_parent_held = true;
		supervisor_extend(j.supervisor, 2 * TERM_MS, 2 * KILL_MS);
		_exit(write(ends[1], &j, sizeof(j)) < 0);
	}
	close(ends[1]);
	assert_int_equal(read(ends[0], &j, sizeof(j)), sizeof(j));
	close(ends[0]);
	assert_int_equal(waitpid(owner, NULL, 0), owner);
	while (shared->lone_guard == 0)
		(void)sched_yield();
	return j;
}

/* Like finish, for a job without an owner. */
static bool finish_without_owner(const struct job *j)
{
	bool was_left;

	assert_int_equal(waitpid(shared->lone_guard, NULL, 0), shared->lone_guard);
	shared->is_parent_held = false;
	was_left = kill(j->background, SIGKILL) == 0;
	while (wait(NULL) > 0)
		; /* this process may have adopted it */
	return was_left;
}

static void test_supervisor_events__the_guard_acts_if_owner_and_parent_fail(void **state)
{
	const struct job j = start_without_owner();

	(void)state;
	shared->now_ms = KILL_MS + SUPERVISOR_LATE_MS; /* only the grace period has ended */
	(void)kill(shared->lone_guard, SIGCHLD);
	assert_false(finish_without_owner(&j));
}

/* The owner's death may have caused the exit, because it closes the command's pipes. */
static void test_supervisor_events__a_command_that_exits_with_its_owner_leaves_nothing(void **state)
{
	const struct job j = start_without_owner();

	(void)state;
	assert_int_equal(kill(j.command, SIGUSR1), 0);
	while (descendants_start_time(j.command) != 0)
		(void)sched_yield();
	shared->is_parent_held = false;
	assert_false(finish_without_owner(&j));
}
