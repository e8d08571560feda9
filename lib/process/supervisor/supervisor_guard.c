/*
 * Implements the guard, the helper process of a supervisor that acts as a backstop. The guard kills
 * the command and its descendants if the other helper, the command's parent, has died or has failed
 * to terminate them in time.
 *
 * The guard sleeps in its own session, out of reach of the terminal and of signals to the process
 * group of the tool that has started the supervisor. It wakes at the deadline, when that tool dies,
 * and when the command's parent exits.
 *
 * That tool is called the "owner". The owner and both helpers share one page of memory, which holds
 * the deadline and the result.
 */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/signalfd.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/mem.h"
#include "os/clock.h"
#include "os/fd.h"
#include "os/log.h"
#include "process/descendants.h"
#include "process/own_argv.h"
#include "process/reap.h"
#include "process/supervisor/supervisor_shared.h"

#include "base/banned.h"

void supervisor_note_interrupt(struct supervisor_page *page)
{
	sigset_t pending;

	if (sigpending(&pending) == 0 && sigismember(&pending, SIGINT) == 1)
		page->is_interrupted = true;
}

void supervisor_note_late_exit(struct supervisor_page *page)
{
	if (page->command == 0 || clock_now_ms() < page->kill_ms)
		return;
	if (descendants_start_time(page->command) != 0)
		return; /* it is still running */
	if (!page->was_signaled)
		page->is_late = true;
}

/* Return whether all descendants are gone. One that may not be signaled is a survivor. */
bool supervisor_kill(const struct supervisor_channels *channels)
{
	struct supervisor_page *page = channels->page;
	struct descendant *all;
	size_t count;

	/* If the command's exit has not been seen yet, it may have run past its deadline. */
	if (page->ended_ms == 0)
		supervisor_note_late_exit(page);
	page->was_signaled = true;
	if (descendants_kill_permitted(channels->config.scope))
		return true;
	/* Some processes have survived. Name them in the shared page, the first time only. */
	all = descendants_find(channels->config.scope, &count);
	if (!page->has_survivors)
		descendants_describe(all, count, page->names);
	page->has_survivors = true;
	mem_free(all);
	return false;
}

static int wait_ms(uint64_t point_ms)
{
	uint64_t now_ms = clock_now_ms();

	if (point_ms <= now_ms)
		return 0;
	return point_ms - now_ms > INT32_MAX ? INT32_MAX : (int)(point_ms - now_ms);
}

/* Return when the guard must act, which is SUPERVISOR_LATE_MS after the parent should have. */
static uint64_t kill_ms(const struct supervisor_channels *channels, uint64_t owner_died_ms)
{
	uint64_t own_ms =
		owner_died_ms == 0 ? UINT64_MAX : owner_died_ms + channels->config.grace_ms;
	uint64_t page_ms = channels->page->kill_ms;
	uint64_t first_ms = own_ms < page_ms ? own_ms : page_ms;

	return first_ms == UINT64_MAX ? first_ms : first_ms + SUPERVISOR_LATE_MS;
}

/* Return whether the parent is alive. Resume it if it is stopped, so it can report the exit. */
static bool has_parent(struct supervisor_page *page, int children)
{
	struct signalfd_siginfo sign;
	siginfo_t info = { .si_pid = 0 };

	while (fd_read(children, &sign, sizeof(sign)) > 0)
		signal_witness_note(&page->witness, (int)sign.ssi_signo);
	if (waitid(P_ALL, 0, &info, WEXITED | WSTOPPED | WNOHANG) < 0)
		return false;
	if (info.si_pid == 0)
		return true;
	return info.si_code == CLD_STOPPED && kill(info.si_pid, SIGCONT) == 0;
}

/*
 * Wait until the command's parent exits or is overdue. `children` is a signalfd for SIGCHLD. The
 * status pipe would report the exit sooner, but waking then would compete with the owner for the
 * CPU.
 */
static void watch(const struct supervisor_channels *channels, int children)
{
	/* With no events requested, the control pipe reports only POLLHUP. */
	struct pollfd fds[] = { { .fd = channels->control[0] },
				{ .fd = children, .events = POLLIN } };
	uint64_t owner_died_ms = 0;

	while (has_parent(channels->page, children)) {
		(void)poll(fds, 2, wait_ms(kill_ms(channels, owner_died_ms)));
		if (fds[0].revents != 0) { /* the owner has died, which starts the grace period */
			fds[0].fd = -1;
			owner_died_ms = clock_now_ms();
		}
		/* Reread the deadline, which the owner may have extended. */
		if (clock_now_ms() >= kill_ms(channels, owner_died_ms))
			return;
	}
}

/* Kill all descendants, and wait for survivors. If the owner dies, only this process can warn. */
static void kill_command(const struct supervisor_channels *channels)
{
	struct pollfd owner = { .fd = channels->control[0] };
	const char *consequence =
		channels->config.keeps_lock
			? "other calls must wait"
			: "nothing renews the lease, so another call may run at the same time";

	while (!supervisor_kill(channels))
		if (poll(&owner, 1, SUPERVISOR_SURVIVORS_MS) > 0) {
			log_error("cannot terminate %s: Operation not permitted; %s",
				  channels->page->names, consequence);
			owner.fd = -1;
		}
}

/*
 * Mark this process as a guard, and as a lock keeper if required (process/descendants.h), and only
 * then fork. The child gets its RLIMIT_RSS back. Return like fork.
 */
static pid_t fork_parent(const struct supervisor_channels *channels)
{
	struct rlimit limit;
	bool is_marked = channels->config.keeps_lock && getrlimit(RLIMIT_RSS, &limit) == 0;
	pid_t pid;

	(void)prctl(PR_SET_NAME, DESCENDANTS_GUARD_NAME);
	if (is_marked)
		(void)setrlimit(RLIMIT_RSS, &(struct rlimit){ .rlim_max = limit.rlim_max });
	pid = fork();
	if (pid == 0 && is_marked)
		(void)setrlimit(RLIMIT_RSS, &limit);
	return pid;
}

/* Fork the command's parent, and watch it. If it fails to end the command, kill all descendants. */
void supervisor_guard(const struct supervisor_channels *channels)
{
	int null = fd_open("/dev/null", O_RDWR, 0), children;
	sigset_t all, child;
	pid_t parent;

	sigfillset(&all);
	sigemptyset(&child);
	sigaddset(&child, SIGCHLD);
	(void)sigprocmask(SIG_SETMASK, &all, NULL); /* cannot fail */
	(void)prctl(PR_SET_CHILD_SUBREAPER, 1UL);
	fd_release(channels->control[1]);
	/* A child inherits no pending signal, so pass a SIGINT on through the shared page. */
	supervisor_note_interrupt(channels->page);
	parent = fork_parent(channels);
	if (parent == 0)
		supervisor_parent(channels); /* does not return */
	if (parent < 0) {
		channels->page->error = errno;
		channels->page->state = SUPERVISOR_STATE_ENDED;
	}
	own_argv_erase(environ[0]); /* so that `pkill -f COMMAND` spares the guard */
	(void)setsid(); /* cannot fail: this process is not a group leader */
	/* Let the command alone close its input and output. kill_command needs standard error. */
	for (int fd = STDIN_FILENO; fd <= STDOUT_FILENO; fd++)
		(void)dup2(null, fd);
	fd_close_others((int[]){ channels->control[0], channels->config.liveness_fd,
				 channels->config.kept_fd },
			3);
	if (channels->config.is_lasting)
		signal_witness_add_signals(&child);
	children = signalfd(-1, &child, SFD_CLOEXEC | SFD_NONBLOCK);
	log_redirect(NULL, NULL); /* the owner's sink may use the closed descriptors */
	watch(channels, children);
	/*
	 * After a normal end, reap the parent, unless it stays alive to protect leftover processes.
	 */
	if (channels->page->state != SUPERVISOR_STATE_ENDED)
		kill_command(channels); /* the parent has died or is overdue */
	else if (parent > 0 &&
		 !channels->page->is_sheltering) /* see process/supervisor/shelter.h */
		reap_helper(parent); /* the deadline may have passed while it was exiting */
	_exit(0);
}
