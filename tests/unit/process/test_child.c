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
#include "process/relay/recorded_run.h"

enum {
	MARK = 9 /* descriptor of the inherited pipe */
};

/* --- Synchronous commands. */

struct output {
	struct output_capture out, err;
	struct output_relay relay;
	struct recorded_result result;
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

static uint64_t never(void *arg)
{
	(void)arg;
	return UINT64_MAX;
}

/* Run a shell command and capture its output, keeping it out of the test's own output. */
static void run(struct output *o, const char *shell)
{
	int saved = dup(2), null = open("/dev/null", O_WRONLY | O_CLOEXEC), error;
	const char *const argv[] = { "sh", "-c", shell, NULL };
	const struct recorded_run run = { .argv = (char *const *)(uintptr_t)argv,
					  .variables = (const char *const[]){ "A=new", NULL },
					  .deadline_ms = UINT64_MAX,
					  .liveness_fd = -1,
					  .skips_flush = true,
					  .relay = &o->relay,
					  .on_wait = never };
	const struct output_relay_config output = { .out_fd = null,
						    .out = &o->out,
						    .err = &o->err };

	o->out = (struct output_capture){ .kept = BUF_INIT(20) };
	o->err = (struct output_capture){ .kept = BUF_INIT(20), .keeps_end = true };
	(void)dup2(null, 2);
	error = output_relay_open(&o->relay, output);
	if (error == 0)
		error = recorded_run(&run, &o->result, NULL);
	(void)output_relay_close(&o->relay, false);
	(void)dup2(saved, 2);
	(void)close(saved);
	(void)close(null);
	assert_int_equal(error, 0);
}

static void release(struct output *o)
{
	buf_release(&o->out.kept);
	buf_release(&o->err.kept);
}

static void test_child__a_command_has_its_variables_and_status(void **state)
{
	const struct child_variable variables[] = { { "A", "new" }, { .name = NULL } };
	const struct child_run run = {
		.command = { .shell = "[ \"$A $B $(env | grep -c ^A=)\" = 'new kept 1' ] && exit 3",
			     .variables = variables }
	};
	struct child_result result;

	(void)state;
	(void)setenv("A", "old", 1);
	(void)setenv("B", "kept", 1);
	assert_int_equal(child_run(&run, &result), 0);
	assert_int_equal(result.code, 3);
	assert_int_equal(result.killed_by, 0);
	assert_false(result.is_late);
}

static void test_child__a_fatal_signal_is_reported(void **state)
{
	struct child_result result;

	(void)state;
	assert_int_equal(
		child_run(&(struct child_run){ .command.shell = "kill -KILL $$" }, &result), 0);
	assert_int_equal(result.code, 128 + SIGKILL);
	assert_int_equal(result.killed_by, SIGKILL);
}

static void test_recorded_run__each_way_of_ending_is_recognized(void **state)
{
	static const struct {
		const char *shell;
		enum recorded_end end;
		unsigned code;
	} cases[] = {
		{ "[ $A = new ]", RECORDED_EXITED, 0 },
		{ "exit 124", RECORDED_EXITED, 124 },
		{ "exit 129", RECORDED_KILLED, 129 },
		{ "exit 130", RECORDED_INTERRUPTED, 130 },
		{ "kill -KILL $$", RECORDED_KILLED, 137 },
		{ "kill -USR1 $$", RECORDED_KILLED, 128 + SIGUSR1 },
		{ "sh -c 'kill -KILL $$'; exit", RECORDED_KILLED, 137 },
		{ "exit 120", RECORDED_KILLED, 120 },
		{ "exit 121", RECORDED_KILLED, 121 },
	};
	struct output o;

	(void)state;
	for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
		run(&o, cases[i].shell);
		assert_int_equal(o.result.end, cases[i].end);
		assert_int_equal(o.result.code, cases[i].code);
		release(&o);
	}
}

static void test_recorded_run__the_start_of_output_and_the_end_of_errors_are_kept(void **state)
{
	struct output o;

	(void)state;
	run(&o, "seq 100000; seq 100000 >&2; echo why >&2");
	assert_span(buf_span(&o.out.kept), "1\n2\n3\n4\n5\n6\n7\n8\n9\n10");
	assert_span(buf_span(&o.err.kept), "98\n99999\n100000\nwhy\n");
	assert_true(output_capture_is_cut(&o.out));
	assert_true(output_capture_is_cut(&o.err));
	assert_int_equal(o.result.code, 0);
	release(&o);
}

/* One background process writes endlessly to the inherited stdout; the other just holds it open. */
static void test_recorded_run__background_processes_do_not_prevent_completion(void **state)
{
	struct output o;
	char pids[32] = "", *next = pids;

	(void)state;
	open_mark(&o);
	run(&o, "echo first; tail -f /dev/null & t=$!; yes & echo $t $! >&9");
	assert_int_equal(o.result.code, 0);
	assert_int_equal(memcmp(o.out.kept.data, "first\n", 6), 0);
	assert_true(o.relay.pipes.is_held);
	assert_true(read(o.mark, pids, sizeof(pids) - 1) > 0);
	for (int i = 0; i < 2; i++) {
		pid_t pid = (pid_t)strtol(next, &next, 10);

		assert_true(pid > 0);
		assert_int_equal(kill(pid, SIGKILL), 0);
		(void)waitpid(pid, NULL, 0); /* this process may have adopted it */
	}
	assert_all_ended(&o);
	release(&o);
}

/*
 * Start a command, wait until it writes to MARK, and stop it. If its shell exits on SIGTERM, the
 * grace period lasts until it has.
 */
static struct child_result stop_begun(const char *shell, bool exits_on_term)
{
	const struct child_config config = {
		.shell = shell, .has_group = true, .timeout_ms = 60000, .grace_ms = 50
	};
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
	/* One process has its own session, one is an orphan, one is both; all ignore SIGTERM. */
	struct child_result result =
		stop_begun("trap '' TERM; setsid tail -f /dev/null & "
			   "(tail -f /dev/null &); "
			   "(setsid sh -c 'echo >&9; tail -f /dev/null' &); wait",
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

static void test_child__a_command_that_was_stopped_does_not_succeed(void **state)
{
	struct child_result result =
		stop_begun("trap 'exit 0' TERM; tail -f /dev/null & echo >&9; wait", true);

	(void)state;
	assert_int_equal(result.code, 128 + SIGTERM);
}

static void test_child__a_command_is_killed_at_its_timeout(void **state)
{
	const struct child_run run = { .command = { .shell = "tail -f /dev/null",
						    .timeout_ms = 50 } };
	struct child_result result;

	(void)state;
	assert_int_equal(child_run(&run, &result), 0);
	assert_true(result.is_late);
	assert_int_equal(result.killed_by, SIGKILL);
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
	if (t->is_unwanted)
		child_task_stop(t->task);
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

static void test_child_loop__a_stop_during_the_last_callbacks_does_not_repeat_them(void **state)
{
	struct loop *loop = loop_new();
	struct child_loop *l = child_loop_new(loop);
	size_t running = 0;
	struct task t = { .loop = loop, .running = &running, .is_unwanted = true };

	(void)state;
	start(l, &t, (struct child_config){ .shell = "cat" });
	assert_int_equal(loop_run(loop), 0);
	assert_int_equal(running, 0);
	child_loop_free(l);
	loop_free(loop);
}
