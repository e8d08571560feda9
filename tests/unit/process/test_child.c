/*
 * Tests of running child processes, synchronously and concurrently on an event loop.
 *
 * All processes of a command inherit the write end of a pipe, so end of file on that pipe shows
 * that the last of them has exited.
 */
#include <fcntl.h>
#include <signal.h>

#include "unit/fake_clock.h"
#include "unit/unit.h"

#include "base/buf.h"
#include "net/loop.h"
#include "os/clock.h"
#include "process/child_loop.h"
#include "process/child_run.h"

enum {
	MARK = 9 /* descriptor of the inherited pipe */
};

/* --- Synchronous commands. */

struct output {
	struct buf out, err;
	struct child_result result;
	int mark; /* read end of the pipe on MARK */
};

static void open_mark(struct output *o)
{
	int ends[2];

	assert_int_equal(pipe(ends), 0);
	assert_int_equal(dup2(ends[1], MARK), MARK);
	(void)close(ends[1]);
	o->mark = fcntl(ends[0], F_DUPFD_CLOEXEC, MARK + 1);
	(void)close(ends[0]);
}

/* Wait until no process has MARK open. */
static void assert_all_ended(struct output *o)
{
	char byte;

	(void)close(MARK);
	while (read(o->mark, &byte, 1) == 1)
		;
	(void)close(o->mark);
}

/* Run a command and capture its output, keeping it out of the test's own output. */
static void run(struct output *o, struct child_run run)
{
	int saved[] = { dup(1), dup(2) }, null = open("/dev/null", O_WRONLY);

	fflush(stdout);
	buf_init(&o->out, 100);
	buf_init(&o->err, 100);
	run.out = &o->out;
	run.err = &o->err;
	(void)dup2(null, 1);
	(void)dup2(null, 2);
	assert_int_equal(child_run(&run, &o->result), 0);
	(void)dup2(saved[0], 1);
	(void)dup2(saved[1], 2);
	(void)close(saved[0]);
	(void)close(saved[1]);
	(void)close(null);
}

static void release(struct output *o)
{
	buf_release(&o->out);
	buf_release(&o->err);
}

static void test_child__a_command_has_its_streams_variables_and_status(void **state)
{
	const struct child_variable variables[] = { { "A", "new" },
						    { "PATH", getenv("PATH") },
						    { .name = NULL } };
	struct output o;

	(void)state;
	(void)setenv("A", "old", 1);
	(void)setenv("B", "kept", 1);
	run(&o, (struct child_run){ .command = { .shell = "echo $A $B $(env | grep -c ^A=); "
							  "cat; echo no >&2; exit 3",
						 .streams = { CHILD_DEV_NULL },
						 .variables = variables } });
	assert_span(buf_span(&o.out), "new kept 1\n");
	assert_span(buf_span(&o.err), "no\n");
	assert_int_equal(o.result.code, 3);
	assert_int_equal(o.result.killed_by, 0);
	assert_false(o.result.is_late);
	release(&o);
}

static void test_child__a_fatal_signal_is_reported(void **state)
{
	struct output o;

	(void)state;
	run(&o, (struct child_run){ .command.shell = "kill -KILL $$" });
	assert_int_equal(o.result.code, 128 + SIGKILL);
	assert_int_equal(o.result.killed_by, SIGKILL);
	release(&o);
}

static void test_child__output_beyond_the_cap_is_forwarded_but_not_captured(void **state)
{
	struct output o;

	(void)state;
	run(&o, (struct child_run){ .command.shell = "head -c 1000000 /dev/zero" });
	assert_int_equal(o.out.size, 100);
	assert_true(o.result.is_cut);
	assert_int_equal(o.result.code, 0);
	release(&o);
}

/* One background process writes endlessly to the inherited stdout; the other just holds it open. */
static void test_child__background_processes_do_not_delay_completion(void **state)
{
	struct output o;
	char pid[16] = "";

	(void)state;
	open_mark(&o);
	run(&o, (struct child_run){ .command.shell = "echo first; tail -f /dev/null & echo $! >&9; "
						     "yes & exit 4" });
	assert_int_equal(o.result.code, 4);
	assert_int_equal(memcmp(o.out.data, "first\n", 6), 0);
	assert_true(read(o.mark, pid, sizeof(pid) - 1) > 0);
	assert_int_equal(kill((pid_t)strtol(pid, NULL, 10), SIGKILL), 0);
	assert_all_ended(&o);
	release(&o);
}

/*
 * Start a command, wait until it writes to MARK, and stop it. If its shell exits on SIGTERM, the
 * grace period lasts until it has.
 */
static struct child_result stop_begun(const char *shell, bool exits_on_term)
{
	const struct child_config config = { .shell = shell, .has_group = true, .grace_ms = 50 };
	struct child_result result;
	struct child child;
	struct output o;
	char byte;

	open_mark(&o);
	fake_clock_start();
	assert_int_equal(child_start(&child, &config), 0);
	assert_int_equal(read(o.mark, &byte, 1), 1);
	child_stop(&child);
	while (child_poll(&child) != UINT64_MAX && exits_on_term && !child.has_ended)
		clock_pause(1);
	fake_clock_advance_ms(config.grace_ms);
	while (child_poll(&child) != UINT64_MAX)
		clock_pause(1);
	fake_clock_end();
	assert_all_ended(&o);
	assert_true(child.is_over);
	result = child.result;
	child_release(&child);
	return result;
}

static void test_child__stop_kills_all_descendants(void **state)
{
	/* One process has its own session, one is an orphan, and all ignore SIGTERM. */
	struct child_result result = stop_begun("trap '' TERM; setsid tail -f /dev/null & "
						"(tail -f /dev/null &); echo >&9; wait",
						false);

	(void)state;
	assert_true(result.is_late);
	assert_int_equal(result.killed_by, SIGKILL);
}

/* The parent exits before the grace period ends, but its child must still be killed. */
static void test_child__no_descendant_outlives_the_grace_period(void **state)
{
	struct child_result result = stop_begun("trap 'exit 5' TERM; "
						"setsid sh -c 'trap \"\" TERM; echo >&9; "
						"while :; do tail -f /dev/null; done' & "
						"while :; do wait; done",
						true);

	(void)state;
	assert_true(result.is_late);
	assert_int_equal(result.code, 5);
}

static void test_child__a_command_is_killed_at_its_timeout(void **state)
{
	struct output o;

	(void)state;
	run(&o,
	    (struct child_run){ .command = { .shell = "tail -f /dev/null", .timeout_ms = 50 } });
	assert_true(o.result.is_late);
	assert_int_equal(o.result.killed_by, SIGKILL);
	release(&o);
}

static void tell_ignored(void *arg)
{
	struct child_result result;

	(void)arg;
	(void)sigaction(SIGHUP, &(struct sigaction){ .sa_handler = SIG_IGN }, NULL);
	(void)sigaction(SIGCHLD, &(struct sigaction){ .sa_handler = SIG_IGN }, NULL);
	if (child_run(&(struct child_run){ .command.shell = "kill -HUP $PPID $$; exit 6" },
		      &result) < 0)
		_exit(1);
	_exit((int)result.code + result.end_signal);
}

static void test_child__ignored_signals_are_inherited(void **state)
{
	struct unit_child child;

	(void)state;
	unit_fork(&child, tell_ignored, NULL);
	assert_int_equal(unit_exit_code(&child), 6);
}

/* --- Concurrent commands. */

struct task {
	struct loop *loop;
	struct child_task *task;
	struct child_result result;
	size_t *running;
	size_t sent, received, wanted;
	bool is_slow, is_unwanted, has_ended;
};

static void write_more(void *arg)
{
	static const char zeros[10000];
	struct task *t = arg;

	while (t->sent < t->wanted) {
		size_t left = t->wanted - t->sent;
		size_t size = left < sizeof(zeros) ? left : sizeof(zeros);
		size_t n = child_task_write(t->task, span_of(zeros, size));

		t->sent += n;
		if (n < size)
			return;
	}
	child_task_end_input(t->task);
}

static bool on_output(void *arg, int stream, struct span piece)
{
	struct task *t = arg;

	assert_int_equal(stream, 1);
	t->received += piece.len;
	if (t->is_unwanted)
		child_task_stop(t->task);
	return !t->is_slow;
}

static void on_end(void *arg, const struct child_result *result)
{
	struct task *t = arg;

	t->result = *result;
	t->has_ended = true;
	if (--*t->running == 0)
		loop_stop(t->loop);
}

static void start(struct child_loop *l, struct task *t, struct child_config config)
{
	static const struct child_callbacks calls = { .on_output = on_output,
						      .on_room = write_more,
						      .on_end = on_end };
	struct child_callbacks mine = calls;

	mine.arg = t;
	config.streams[0] = config.streams[1] = CHILD_PIPE;
	config.has_group = true;
	config.grace_ms = 100;
	(*t->running)++;
	assert_int_equal(child_loop_start(l, &config, &mine, &t->task), 0);
	write_more(t);
}

static void test_child_loop__many_commands_run_concurrently(void **state)
{
	struct loop *loop = loop_new();
	struct child_loop *l = child_loop_new(loop);
	struct task tasks[20];
	size_t running = 0;

	(void)state;
	for (size_t i = 0; i < 20; i++) {
		tasks[i] = (struct task){ .loop = loop, .running = &running, .wanted = i * 20000 };
		start(l, &tasks[i], (struct child_config){ .shell = "cat; exit 7" });
	}
	assert_int_equal(loop_run(loop), 0);
	for (size_t i = 0; i < 20; i++) {
		assert_int_equal(tasks[i].received, i * 20000);
		assert_int_equal(tasks[i].result.code, 7);
	}
	child_loop_free(l);
	loop_free(loop);
}

static void resume(void *arg)
{
	struct task *t = arg;

	t->is_slow = false;
	child_task_resume(t->task, 1);
}

static struct loop *new_loop_on_fake_clock(void)
{
	fake_clock_start();
	return loop_new();
}

/* Let time pass only once the command has written, so that it cannot time out before. */
static void pass_time(void *arg)
{
	const struct task *t = arg;

	if (t->received > 0)
		fake_clock_advance_ms(1);
}

/*
 * Both commands fill their pipe and block: one until its timeout, the other until reading resumes.
 */
static void test_child_loop__a_slow_reader_applies_backpressure(void **state)
{
	struct loop *loop = new_loop_on_fake_clock();
	struct child_loop *l = child_loop_new(loop);
	size_t running = 0;
	struct task late = { .loop = loop, .running = &running, .is_slow = true }, slow = late;
	struct loop_timer *timer = loop_timer_new(loop, resume, &slow);

	(void)state;
	start(l, &late, (struct child_config){ .shell = "yes", .timeout_ms = 200 });
	start(l, &slow, (struct child_config){ .shell = "head -c 1000000 /dev/zero" });
	loop_timer_set(timer, loop_now_ms(loop) + 100);
	loop_before_sleep(loop, pass_time, &late);
	assert_int_equal(loop_run(loop), 0);
	assert_true(late.result.is_late);
	assert_in_range(late.received, 1, 1 << 16);
	assert_int_equal(slow.received, 1000000);
	assert_int_equal(slow.result.code, 0);
	loop_timer_free(timer);
	child_loop_free(l);
	loop_free(loop);
	fake_clock_end();
}

static void test_child_loop__daemons_are_not_awaited_and_stopped_commands_die(void **state)
{
	struct loop *loop = loop_new();
	struct child_loop *l = child_loop_new(loop);
	size_t running = 0;
	struct task left = { .loop = loop, .running = &running }, stopped = left, killed = left;
	size_t none = 1;

	(void)state;
	start(l, &left, (struct child_config){ .shell = "yes & echo; exit 8" });
	stopped.is_unwanted = true; /* stop it at its first output */
	start(l, &stopped,
	      (struct child_config){ .shell = "trap '' TERM; echo; tail -f /dev/null" });
	killed.running = &none;
	start(l, &killed, (struct child_config){ .shell = "trap '' TERM; tail -f /dev/null" });
	assert_int_equal(loop_run(loop), 0);
	assert_int_equal(left.result.code, 8);
	assert_int_equal(stopped.result.killed_by, SIGKILL);
	assert_false(killed.has_ended);
	child_loop_free(l);
	assert_int_equal(waitpid(-1, NULL, WNOHANG), -1); /* no children remain */
	loop_free(loop);
}
