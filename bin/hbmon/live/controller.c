/*
 * Implements `hbmon live NAME... -- COMMAND`, which alternately checks which of the names are live,
 * and runs the user's command with the live names on its standard input.
 *
 * The command stays in hbmon's process group, so it can use the terminal. hbmon does not become a
 * subreaper. A daemon that the command starts therefore ceases to be a descendant of hbmon, and
 * hbmon never sends it a signal.
 */
#include "bin/hbmon/live/controller.h"

#include <errno.h>
#include <signal.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/num.h"
#include "os/cancel.h"
#include "os/clock.h"
#include "os/fd.h"
#include "os/log.h"
#include "process/child_loop.h"
#include "process/shell.h"
#include "process/watchdog.h"

#include "base/banned.h"

enum {
	EXIT_POLL_MS = 10
};

struct controller {
	struct live_session *session;
	char *const *argv;
	struct child_loop *children;
	struct child_task *task; /* the running command, or NULL */
	unsigned code; /* of the latest run */
};

/* Return a file with the live names, or a negative errno. Unlike a pipe, it need not be read. */
static int open_list(const struct live_names *names)
{
	struct buf list = BUF_INIT(LIVE_NAMES_BYTES);
	int fd = memfd_create("live", MFD_CLOEXEC), r;

	if (fd < 0)
		return -errno;
	live_names_write(names, &list);
	r = fd_write_at(fd, buf_span(&list), 0);
	buf_release(&list);
	if (r < 0)
		fd_release(fd);
	return r < 0 ? r : fd;
}

static void on_end(void *arg, const struct child_result *result)
{
	struct controller *c = arg;

	c->task = NULL;
	c->code = result->code;
	loop_stop(c->session->loop);
}

/* Terminate what remains of a command. A shell that a signal kills leaves its children running. */
static void terminate(struct descendant_tree *tree)
{
	const pid_t pid = INT32_MAX; /* matches no process; the command's ID may have been reused */
	uint64_t kill_ms = clock_now_ms() + LIVE_GRACE_MS;
	size_t alive = descendants_signal_tree(tree, pid, SIGTERM);

	while (alive > 0 && clock_now_ms() < kill_ms) {
		clock_pause(EXIT_POLL_MS);
		alive = descendants_signal_tree(tree, pid, 0);
	}
	if (alive > 0)
		(void)descendants_signal_tree(tree, pid, SIGKILL); /* there is no further step */
}

/* Wait for the command, and forward signals to it. Nothing else stops the loop during a run. */
static void await_command(struct controller *c, pid_t pid)
{
	struct live_session *s = c->session;
	struct descendant_tree tree = { .items = NULL };

	for ((void)loop_run(s->loop); c->task != NULL; (void)loop_run(s->loop)) {
		/* This records the descendants, and lets a stopped command receive the signal. */
		(void)descendants_signal_tree(&tree, pid, SIGCONT);
		child_task_forward(c->task, s->stop_signal, s->is_from_terminal);
	}
	if (tree.count > 0)
		terminate(&tree);
	mem_free(tree.items);
}

/* Run the command once, and set c->code. Return 0, or a negative errno if it was not started. */
static int run_command(struct controller *c)
{
	struct watchdog_entry *watched = watchdog_add(c->session->watchdog, 0);
	int list_fd = open_list(c->session->names);
	/* The command reads the live names from its standard input. */
	const struct child_config command = { .argv = c->argv,
					      .streams = { list_fd, CHILD_INHERIT, CHILD_INHERIT },
					      .pid_out = &watched->pid };
	const struct child_callbacks calls = { .on_end = on_end, .arg = c };
	int r = list_fd < 0 ? list_fd : child_loop_start(c->children, &command, &calls, &c->task);

	fd_release(list_fd);
	if (r == 0)
		await_command(c, watched->pid);
	watchdog_remove(watched);
	return r;
}

/*
 * Record the result of the latest run in the schedule. Log a failure, and the first success after
 * failures. Return false if the run has failed and no retry is left.
 */
static bool add_run(const struct controller *c, struct live_schedule *schedule)
{
	uint64_t now_ms = clock_now_ms();
	char delay[NUM_TEXT_BYTES];

	if (c->code == 0 && schedule->failures > 0)
		log_error("%s succeeded", shell_redact_program(c->argv[0]).text);
	if (!live_schedule_add_run(schedule, c->code == 0, now_ms)) {
		log_error("%s failed with status %u; no retries are left",
			  shell_redact_program(c->argv[0]).text, c->code);
		return false;
	}
	if (c->code != 0)
		log_error("%s failed with status %u; retrying after %s",
			  shell_redact_program(c->argv[0]).text, c->code,
			  num_duration_text(schedule->due_ms - now_ms, delay));
	return true;
}

/* Check the names, run the command if it is due, and repeat. Return hbmon's exit status. */
static enum exit_code alternate(struct controller *c, struct live_schedule *schedule)
{
	struct live_session *session = c->session;

	for (;;) {
		enum exit_code code = live_session_round(session);
		bool has_changed;
		struct err err;
		int r;

		/* A termination signal between runs is a normal exit (EXIT_YES). */
		if (code != EXIT_YES)
			return session->stop_signal != 0 ? EXIT_YES : code;
		has_changed = live_names_log_changes(session->names);
		if (!live_schedule_add_round(schedule, has_changed, clock_now_ms()))
			continue; /* no run is due */
		if (cancel_signal() != 0)
			continue; /* the next round reads the signal */
		r = run_command(c);
		if (r < 0) {
			(void)child_explain(c->argv[0], r, &err);
			log_error_cause(&err, "cannot run %s",
					shell_redact_program(c->argv[0]).text);
			return exit_not_run(r);
		}
		if (session->stop_signal != 0) /* the signal was forwarded to the command */
			return (enum exit_code)c->code;
		if (!add_run(c, schedule))
			return (enum exit_code)c->code; /* no retry is left */
	}
}

enum exit_code live_controller_run(struct live_session *session, char *const *argv,
				   struct live_schedule schedule)
{
	struct controller c = { .session = session,
				.argv = argv,
				.children = child_loop_new(session->loop) };
	enum exit_code code = alternate(&c, &schedule);

	loop_signal_discard(session->loop, c.children);
	child_loop_free(c.children);
	return code;
}
