/*
 * Implements the caller's side of a supervisor, which terminates a command at a deadline. It starts
 * the two helper processes (the guard and the command's parent), extends the deadline, and collects
 * the command's result.
 *
 * The deadline is in memory that the caller shares with both helpers, so extending it needs no
 * message. Other events are sent through pipes, and end-of-file on a pipe shows that the process at
 * the other end has died.
 */
#include "process/supervisor/supervisor.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sched.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/mem.h"
#include "base/num.h"
#include "cli/trace.h"
#include "os/clock.h"
#include "os/fd.h"
#include "os/log.h"
#include "process/child.h"
#include "process/descendants.h"
#include "process/packet.h"
#include "process/reap.h"
#include "process/supervisor/supervisor_shared.h"

#include "base/banned.h"

enum {
	LINE_FD_MIN = 7, /* scripts use the lowest descriptors */
	LINE_FD_MAX = 9, /* dash accepts only one digit */
	CLOSE_MS = 1000,
	AGAIN_MS = 1
};

struct supervisor {
	struct supervisor_channels channels;
	pid_t guard; /* 0 if it was never started, or all descendants are gone */
	bool is_over, has_named_awaited, has_named_survivors;
	bool is_cleaning_up; /* the parent has died or is overdue, and the status pipe is closed */
	struct supervisor_result result;
};

static void close_fd(int *fd)
{
	fd_release(*fd);
	*fd = -1;
}

/*
 * Return the number that the descriptor fd will have in the command. One digit is preferred, and
 * any descriptor that the command does not inherit can be replaced.
 */
static int choose_line_fd(int fd)
{
	for (int number = LINE_FD_MIN; number <= LINE_FD_MAX; number++)
		if (fcntl(number, F_GETFD) != 0)
			return number;
	return fd;
}

/*
 * Create the pipe on which the owner sends lines to the command. Its read end is moved to a number
 * from LINE_FD_MIN on, and its write end does not block. Return 0 or a negative errno.
 */
static int open_line(struct supervisor_channels *channels)
{
	int ends[2], r;

	if (pipe2(ends, O_CLOEXEC) < 0)
		return -errno;
	channels->line[1] = ends[1];
	channels->line[0] = fcntl(ends[0], F_DUPFD_CLOEXEC, LINE_FD_MIN);
	r = 0;
	if (channels->line[0] < 0) /* EINVAL: the limit on descriptors is below LINE_FD_MIN */
		r = errno == EINVAL ? -EMFILE : -errno;
	fd_release(ends[0]); /* it has been duplicated */
	channels->command_line_fd = choose_line_fd(channels->line[0]);
	return r == 0 && fcntl(channels->line[1], F_SETFL, O_NONBLOCK) < 0 ? -errno : r;
}

static int open_pipes(struct supervisor_channels *channels)
{
	int r = channels->config.has_line ? open_line(channels) : 0;

	if (r == 0 && channels->config.is_lasting)
		r = packet_open_pair(channels->orders);
	if (r == 0 && (pipe2(channels->control, O_CLOEXEC) < 0 ||
		       pipe2(channels->status_pipe, O_CLOEXEC) < 0))
		r = -errno;
	return r;
}

/*
 * Ensure that every descendant can be found and terminated. The guard and the parent need not check
 * again, because they run under the same kernel and sandbox.
 */
static int become_subreaper(struct err *err)
{
	char self[NUM_TEXT_BYTES];
	ssize_t size = readlink("/proc/self", self, sizeof(self));
	uint64_t pid;

	if (size < 0 || num_parse(span_of(self, (size_t)size), 1, INT32_MAX, &pid) < 0 ||
	    (pid_t)pid != getpid())
		return err_set_hinted(err, -ENOSYS,
				      "/proc is not mounted, or belongs to another PID namespace",
				      "with unshare, add --mount-proc; only if /proc is empty, "
				      "run the following, which would otherwise hide the "
				      "processes of other programs: mount -t proc proc /proc");
	if (prctl(PR_SET_CHILD_SUBREAPER, 1UL) < 0)
		return err_set(err, -ENOSYS, "this system does not allow PR_SET_CHILD_SUBREAPER");
	return 0;
}

int supervisor_open(struct supervisor **out, const struct supervisor_config *config,
		    struct err *err)
{
	struct supervisor_channels *channels;
	struct supervisor *s;
	void *page;
	int r = become_subreaper(err);

	if (r < 0)
		return err_wrap(err, r, "cannot supervise a command");
	if (config->argv != NULL)
		trace_program("supervise", config->argv[0]);
	child_restore_sigchld();
	descendants_spare_existing();
	s = mem_zalloc(1, sizeof(*s));
	channels = &s->channels;
	/* The guard and the parent share this page, which holds the deadline and the result. */
	page = mmap(NULL, sizeof(struct supervisor_page), PROT_READ | PROT_WRITE,
		    MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	*channels = (struct supervisor_channels){ .config = *config,
						  .control = { -1, -1 },
						  .status_pipe = { -1, -1 },
						  .line = { -1, -1 },
						  .orders = { -1, -1 } };
	r = page == MAP_FAILED ? -errno : 0;
	if (r == 0) {
		channels->page = page;
		r = open_pipes(channels);
	}
	if (r == 0) {
		/* No deadline yet. */
		channels->page->term_ms = channels->page->kill_ms = UINT64_MAX;
		s->guard = fork();
		if (s->guard == 0)
			supervisor_guard(channels); /* does not return */
		r = s->guard < 0 ? -errno : 0;
		/*
		 * Let the guard fork the parent now. Some kernels would run it only when we sleep.
		 */
		(void)sched_yield();
	}
	/* These ends of the pipes belong to the helpers and the command. */
	close_fd(&channels->control[0]);
	close_fd(&channels->status_pipe[1]);
	close_fd(&channels->line[0]);
	close_fd(&channels->orders[0]);
	if (r < 0) {
		s->guard = 0;
		supervisor_free(s);
		return err_wrap(err, err_set_errno(err, r), "cannot start a process");
	}
	*out = s;
	return 0;
}

/*
 * Wait for the parent, which exits at the latest when the control pipe closes, and then for the
 * guard. Give up the subreaper role first, so that daemons left running do not become our children.
 */
static void end_processes(struct supervisor *s)
{
	/* POLLHUP is always reported. */
	struct pollfd status_pipe = { .fd = s->channels.status_pipe[0] };

	if (poll(&status_pipe, 1, CLOSE_MS) <= 0) { /* the parent has not closed its end in time */
		descendants_kill_all(s->channels.config.scope);
		return;
	}
	(void)prctl(PR_SET_CHILD_SUBREAPER, 0UL);
	/* The guard exits once it has reaped the parent, unless the parent stays or was killed. */
	if (s->channels.page->is_sheltering || s->channels.page->state == SUPERVISOR_STATE_RUNNING)
		(void)kill(s->guard, SIGKILL); /* it may have exited */
	reap_helper(s->guard);
}

void supervisor_free(struct supervisor *s)
{
	if (s == NULL)
		return;
	close_fd(&s->channels.control[1]);
	close_fd(&s->channels.line[1]);
	close_fd(&s->channels.orders[1]);
	if (s->guard > 0)
		end_processes(s);
	close_fd(&s->channels.status_pipe[0]);
	if (s->channels.page != NULL)
		(void)munmap(s->channels.page, sizeof(*s->channels.page)); /* cannot fail */
	mem_free(s);
}

/* --- While the command runs. */

static void write_control(struct supervisor *s, unsigned char what)
{
	if (fd_write(s->channels.control[1], span_of(&what, 1)) < 0)
		return; /* status_pipe reports that the parent has died */
}

void supervisor_extend(struct supervisor *s, uint64_t term_ms, uint64_t kill_ms)
{
	struct supervisor_page *page = s->channels.page;
	bool is_sooner = term_ms < page->term_ms || kill_ms < page->kill_ms;

	assert(term_ms <= kill_ms);
	page->kill_ms = kill_ms;
	page->term_ms = term_ms;
	if (s->guard > 0)
		(void)kill(s->guard, SIGCONT); /* it may be stopped; it resumes the parent */
	/* A parent that has not started the command reads the deadline when it does. */
	if (is_sooner && page->state == SUPERVISOR_STATE_RUNNING)
		write_control(s, SUPERVISOR_WAKE);
}

static void set_variables(struct supervisor_page *page, const char *const *variables)
{
	size_t used = 0;

	for (size_t i = 0; variables[i] != NULL; i++) {
		size_t size = strlen(variables[i]) + 1;

		assert(size < sizeof(page->variables) - used);
		memcpy(page->variables + used, variables[i], size);
		used += size;
	}
	page->variables[used] = '\0';
}

void supervisor_run(struct supervisor *s, const char *const *variables)
{
	set_variables(s->channels.page, variables);
	supervisor_note_interrupt(s->channels.page);
	write_control(s, SUPERVISOR_RUN);
}

void supervisor_run_next(struct supervisor *s, char *const *argv, const char *const *variables,
			 const int outputs[static 2])
{
	struct process_packet order = { .bytes = BUF_INIT(SIZE_MAX / 2),
					.passed = { .fds = { outputs[0], outputs[1] },
						    .count = 2 } };

	trace_program("supervise", argv[0]);
	set_variables(s->channels.page, variables);
	packet_add_strings(&order, argv);
	if (packet_send(s->channels.orders[1], &order) < 0)
		close_fd(&s->channels.orders[1]); /* this ends the parent, unless it has died */
}

bool supervisor_reuse(struct supervisor *s)
{
	struct supervisor_page *page = s->channels.page;

	if (!s->is_over || s->is_cleaning_up || !page->is_reusable)
		return false;
	s->is_over = s->has_named_awaited = false;
	page->term_ms = page->kill_ms = UINT64_MAX;
	page->is_reusable = page->is_awaiting = false;
	page->command = page->status = 0;
	page->ended_ms = 0;
	page->state = SUPERVISOR_STATE_WAITING;
	return true;
}

void supervisor_drop_streams(void)
{
	int null = fd_open("/dev/null", O_RDWR, 0);

	(void)dup2(null, STDIN_FILENO);
	(void)dup2(null, STDOUT_FILENO);
	fd_release(null);
}

void supervisor_end_input(struct supervisor *s)
{
	write_control(s, SUPERVISOR_END_INPUT);
}

void supervisor_signal(struct supervisor *s, int number, bool is_from_terminal)
{
	write_control(s,
		      (unsigned char)(number | (is_from_terminal ? SUPERVISOR_FROM_TERMINAL : 0)));
}

void supervisor_note_signal(struct supervisor *s)
{
	s->channels.page->awaits_witness = true;
}

const char *supervisor_awaited_names(struct supervisor *s)
{
	bool has_news = s->channels.page->is_awaiting && !s->has_named_awaited;

	s->has_named_awaited |= has_news;
	return has_news ? s->channels.page->awaited : NULL;
}

const char *supervisor_survivors(const struct supervisor *s)
{
	return s->has_named_survivors ? s->channels.page->names : NULL;
}

bool supervisor_has_started(const struct supervisor *s)
{
	return s->channels.page->command != 0;
}

bool supervisor_has_failed(const struct supervisor *s)
{
	return s->channels.page->status != 0;
}

int supervisor_line_fd(const struct supervisor *s)
{
	return s->channels.command_line_fd;
}

void supervisor_write_line(struct supervisor *s, const char *line)
{
	struct pollfd end = { .fd = s->channels.line[1], .events = POLLOUT };

	/* A writable pipe accepts a short line without blocking. */
	if (poll(&end, 1, 0) <= 0 || fd_write(end.fd, span_str(line)) < 0)
		return; /* the command is not reading */
}

void supervisor_close_line(struct supervisor *s)
{
	if (s->channels.page->state == SUPERVISOR_STATE_RUNNING)
		s->channels.page->has_expired = 1;
	close_fd(&s->channels.line[1]);
}

int supervisor_fd(const struct supervisor *s)
{
	return s->channels.status_pipe[0];
}

/* The owner is the last resort, so it acts later than the guard. */
static uint64_t final_deadline_ms(const struct supervisor *s)
{
	uint64_t kill_ms = s->channels.page->kill_ms;

	return kill_ms == UINT64_MAX ? kill_ms : kill_ms + 2 * SUPERVISOR_LATE_MS;
}

uint64_t supervisor_left_ms(const struct supervisor *s)
{
	uint64_t now_ms = clock_now_ms(), end_ms = final_deadline_ms(s);

	if (s->is_cleaning_up)
		return SUPERVISOR_SURVIVORS_MS;
	if (end_ms == UINT64_MAX)
		return end_ms;
	return end_ms > now_ms ? end_ms - now_ms : 0;
}

static enum supervisor_end end_of(const struct supervisor_page *page)
{
	if (page->error != 0)
		return SUPERVISOR_NOT_RUN;
	return page->has_expired ? SUPERVISOR_EXPIRED : SUPERVISOR_DONE;
}

/* Build the result from what the command's parent has left in the shared page. */
static void set_result(struct supervisor *s)
{
	const struct supervisor_page *page = s->channels.page;
	int status = page->status;

	s->result = (struct supervisor_result){
		.end = end_of(page),
		.error = -page->error,
		.ended_ms = page->ended_ms,
		.was_killed = page->was_killed,
		.has_answered_interrupt = page->has_answered_interrupt,
		/* With survivors, page->names lists those, and not the processes that were left. */
		.left = page->has_survivors ? 0 : page->left,
		.code = WIFSIGNALED(status) ? 128U + (unsigned)WTERMSIG(status)
					    : (unsigned)WEXITSTATUS(status),
	};
	memcpy(s->result.names, page->names, sizeof(page->names));
}

/*
 * Give the guard a short time to kill the command's processes and exit. Return true if it has
 * exited or its time is up, and false while it waits for survivors.
 *
 * The guard goes first for this reason: if the owner killed the guard and was then killed itself,
 * no process would be left to kill the rest.
 */
static bool wait_for_guard(struct supervisor *s)
{
	uint64_t end_ms = clock_now_ms() + CLOSE_MS;
	siginfo_t info = { .si_pid = 0 };

	/* Resume the guard if it is stopped. */
	(void)kill(s->guard, SIGCONT); /* not reaped yet, so the process ID is still valid */
	while (waitid(P_PID, (id_t)s->guard, &info, WEXITED | WNOHANG | WNOWAIT) == 0 &&
	       info.si_pid == 0) {
		if (s->channels.page->has_survivors)
			return false;
		if (clock_now_ms() >= end_ms || clock_now_ms() >= final_deadline_ms(s))
			break;
		clock_pause(AGAIN_MS);
	}
	return true;
}

/* Drain the status pipe. Return whether the parent has closed it. */
static bool is_parent_gone(struct supervisor *s)
{
	struct pollfd status_pipe = { .fd = s->channels.status_pipe[0], .events = POLLIN };
	char byte;

	while (poll(&status_pipe, 1, 0) > 0)
		if (fd_read(status_pipe.fd, &byte, 1) <= 0)
			return true;
	return false;
}

/* Return whether the command has ended, and if so set the result. */
static bool check_end(struct supervisor *s)
{
	const bool has_parent = !s->is_cleaning_up && !is_parent_gone(s);

	if (has_parent && !s->channels.page->is_reusable && supervisor_left_ms(s) > 0)
		return false; /* the parent is at work, and not overdue */
	if (!s->is_cleaning_up && s->channels.page->state == SUPERVISOR_STATE_ENDED) {
		set_result(s); /* the normal end: the parent has reported the result */
		if (s->channels.page->workers[0] != '\0')
			log_warning("terminated what had not detached from the command: %s",
				    s->channels.page->workers);
		return true;
	}
	/*
	 * The parent was killed, or it and the guard are stopped, so clean up here. While survivors
	 * remain, later calls come straight to this point.
	 */
	s->is_cleaning_up = true;
	close_fd(&s->channels.status_pipe[0]);
	if (s->guard > 0 && !wait_for_guard(s))
		return false;
	s->guard = 0; /* its process ID may be reused from here on */
	s->result = (struct supervisor_result){ .end = SUPERVISOR_EXPIRED, .code = 128 + SIGKILL };
	return supervisor_kill(&s->channels); /* false while survivors remain */
}

bool supervisor_has_ended(struct supervisor *s, struct supervisor_result *out)
{
	s->is_over = s->is_over || check_end(s);
	if (s->channels.page->has_survivors && !s->has_named_survivors) {
		log_warning("cannot terminate %s: Operation not permitted; waiting",
			    s->channels.page->names);
		s->has_named_survivors = true;
	}
	s->result.had_survivors = s->has_named_survivors;
	s->result.is_late = s->channels.page->is_late;
	if (s->is_over)
		*out = s->result;
	return s->is_over;
}
