/*
 * Implements the parent, the helper process of a supervisor that starts the command, terminates it
 * at its deadline, and reaps the command and its descendants.
 *
 * The parent stays in the process group of the tool that has started the supervisor, so the command
 * can use the terminal as if that tool had started it directly. The parent blocks all signals. It
 * adopts the command's orphans, so when it has no child left, all processes of the command have
 * exited.
 *
 * That tool is the "owner". It sends orders through a pipe, and shares a page of memory with the
 * parent, which holds the deadline and the result. Processes that outlive the command are
 * "leftovers", and p->leftovers is the policy for them (enum supervisor_leftovers). p->command is
 * the command's process ID, and is 0 before it starts and after it exits.
 */
#define BANNED_HOME_OF_ENVIRONMENT
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/array.h"
#include "base/mem.h"
#include "base/num.h"
#include "os/clock.h"
#include "os/fd.h"
#include "process/child.h"
#include "process/descendants.h"
#include "process/own_argv.h"
#include "process/packet.h"
#include "process/supervisor/daemons.h"
#include "process/supervisor/shelter.h"
#include "process/supervisor/supervisor_shared.h"

#include "base/banned.h"

enum {
	SCAN_MIN_MS = 2, /* a daemon may need a moment to leave its session */
	SCAN_AGAIN_MS = 20, /* delay before a rescan after a leftover has exited */
	SCAN_MAX_MS = 500,
	DAEMONS_MS = 1000, /* interval at which the daemons are noted */
	NOTICE_MS = 1000 /* delay before the awaited processes are reported to the owner */
};

struct parent {
	const struct supervisor_channels *channels;
	struct supervisor_page *page;
	enum supervisor_leftovers
		leftovers; /* LEAVE_AFTER_SUCCESS is resolved when the command exits */
	enum descendants_scope scope;
	int children; /* a signalfd */
	int input_fd; /* that of the configuration while it is open, or -1 */
	pid_t command; /* 0 before it starts and after it exits */
	pid_t session; /* in which the command has started */
	bool has_run_order; /* the owner has sent SUPERVISOR_RUN */
	bool has_no_children;
	bool is_owner_alive; /* the control pipe is still open */
	bool is_terminating; /* SIGTERM was sent to all descendants */
	bool has_terminated_awaited; /* SIGTERM was sent to the awaited leftovers */
	bool is_command_terminating; /* SIGTERM, SIGINT or SIGQUIT was sent to it */
	bool was_forwarded[NSIG]; /* forwarded signals, by number */
	int shared_signal; /* the owner's last termination signal if the group got it too, or 0 */
	uint64_t term_ms, kill_ms; /* local deadlines, in addition to those in the page */
	uint64_t ended_ms; /* when the command exited, or 0 */
	uint64_t next_scan_ms, pause_ms; /* next scan for leftovers; UINT64_MAX: never */
	/* These members are only for a supervisor that is configured with LEAVE_DAEMONS. */
	struct sessions daemons, workers;
	uint64_t next_daemons_ms; /* when the daemons are noted again; UINT64_MAX: never */
	bool is_forward_due
		[NSIG]; /* the process group got this signal; the owner will forward it */
	bool awaits_workers; /* the leftovers have been terminated, and the workers with them */
};

static uint64_t earlier(uint64_t a, uint64_t b)
{
	return a < b ? a : b;
}

static void read_signals(void *arg);

/*
 * Begin to wake as soon as the process group gets a termination signal, and to note the daemons.
 * A signal that is already pending may have come before the command existed.
 */
static void watch_signals(struct parent *p)
{
	sigset_t signals;

	if (p->leftovers == SUPERVISOR_LEAVE_DAEMONS)
		p->next_daemons_ms = clock_now_ms() + DAEMONS_MS;
	if (!p->channels->config.is_lasting) {
		sigemptyset(&signals);
		sigaddset(&signals, SIGCHLD);
		signal_witness_add_signals(&signals);
		(void)signalfd(p->children, &signals, 0); /* changing the mask cannot fail */
		read_signals(p);
	}
	signal_witness_reset(&p->page->witness);
}

/* In the vfork child of a lasting supervisor, apply an order. Return 0 or a positive errno. */
static int enter_session(const struct process_packet *order)
{
	if (order->passed.count < 2)
		return EMFILE; /* the kernel has dropped the descriptors */
	if (dup2(order->passed.fds[0], STDOUT_FILENO) < 0 ||
	    dup2(order->passed.fds[1], STDERR_FILENO) < 0)
		return errno;
	return setsid() < 0 ? errno : 0;
}

/*
 * In the vfork child, prepare and execute the command. On failure, leave a positive errno in the
 * shared page, and exit.
 */
[[noreturn]] static void become_command(const struct parent *p, pid_t parent, char *const *argv,
					const struct process_packet *order)
{
	const struct supervisor_channels *channels = p->channels;

	/* Kill the command if the parent dies. */
	if (prctl(PR_SET_PDEATHSIG, (unsigned long)SIGKILL) < 0)
		p->page->error = errno;
	else if (order != NULL)
		p->page->error = enter_session(order);
	else if (channels->config.before_exec != NULL)
		p->page->error = -channels->config.before_exec(channels->config.arg);
	if (p->page->error != 0)
		_exit(1);
	if (getppid() != parent) /* the parent died before the death signal was set */
		_exit(1);
	for (char *v = p->page->variables; *v != '\0'; v += strlen(v) + 1)
		(void)putenv(v); /* the page stays mapped until exec */
	/* Give the command the pipe on which the owner sends it lines, and keep it open on exec. */
	if (channels->config.has_line) {
		(void)dup2(channels->line[0], channels->command_line_fd);
		(void)fcntl(channels->command_line_fd, F_SETFD, 0);
	}
	/* Deliver a SIGINT that arrived before the command existed. */
	if (p->page->is_interrupted)
		(void)kill(getpid(), SIGINT);
	(void)sigprocmask(SIG_SETMASK, &channels->config.mask, NULL);
	(void)execvp(argv[0], argv);
	p->page->error = errno;
	_exit(1);
}

/* Start the command. order is NULL unless the supervisor is lasting. */
static void spawn(struct parent *p, char *const *argv, const struct process_packet *order)
{
	pid_t self = getpid();

	p->has_run_order = true;
	if (clock_now_ms() >= p->page->term_ms) {
		p->page->has_expired = 1; /* before the command could start */
		return;
	}
	p->page->state = SUPERVISOR_STATE_RUNNING;
	supervisor_note_interrupt(p->page); /* the child would not inherit a pending SIGINT */
	/* The child only calls exec, so avoid the cost of copying the page tables. */
	p->command = vfork();
	if (p->command == 0)
		become_command(p, self, argv, order);
	if (p->command < 0) {
		p->page->error = errno;
		p->command = 0;
	}
	p->page->command = p->command;
	p->session = order != NULL ? p->command : getsid(0);
	watch_signals(p);
}

/* Do not hold the standard streams open after the command has closed them. */
static void drop_streams(void)
{
	int null = fd_open("/dev/null", O_RDWR, 0);

	for (int fd = 0; fd <= 2; fd++)
		(void)dup2(null, fd);
	fd_release(null);
}

/* Start the only command, and then close the descriptors that the parent no longer needs. */
static void start_only(struct parent *p)
{
	const struct supervisor_channels *channels = p->channels;
	const char *first_variable = environ[0]; /* the child changes our environment too */

	spawn(p, channels->config.argv, NULL);
	own_argv_erase(first_variable);
	drop_streams();
	fd_close_others((int[]){ channels->control[0], channels->status_pipe[1], p->children,
				 channels->config.liveness_fd, channels->config.kept_fd,
				 p->input_fd },
			6);
}

static char **copy_environment(void)
{
	size_t count = 0;
	char **copy;

	while (environ[count] != NULL)
		count++;
	copy = mem_alloc((count + 1) * sizeof(copy[0]));
	return memcpy(copy, environ, (count + 1) * sizeof(copy[0]));
}

/* Start the next command of a lasting supervisor. Return false if the owner has closed it. */
static bool start_next(struct parent *p)
{
	struct process_packet order = PACKET_INIT;
	const bool has_order = packet_receive(p->channels->orders[0], &order);

	if (has_order) {
		char **argv = packet_strings(&order, 0);
		/* The child shares our memory, so let it change only a copy of the environment. */
		char **original = environ, **scratch = copy_environment();

		environ = scratch;
		spawn(p, argv, &order);
		environ = original;
		mem_free(scratch);
		mem_free(argv);
	}
	for (size_t i = 0; i < order.passed.count; i++)
		fd_release(order.passed.fds[i]);
	buf_release(&order.bytes);
	return has_order;
}

static void wake_owner(const struct parent *p)
{
	if (fd_write(p->channels->status_pipe[1], SPAN_LITERAL("w")) < 0)
		return; /* the control pipe reports that the owner has died */
}

/* Schedule SIGTERM in after_ms, and SIGKILL a grace period later, unless already scheduled. */
static void schedule_termination(struct parent *p, uint64_t after_ms)
{
	uint64_t term_ms = clock_now_ms() + after_ms;

	if (p->term_ms != UINT64_MAX)
		return;
	p->term_ms = term_ms;
	p->kill_ms = term_ms + p->channels->config.grace_ms;
}

/* --- Processes that outlive the command. */

static bool is_pending(int number)
{
	sigset_t pending;

	return sigpending(&pending) == 0 && sigismember(&pending, number) == 1;
}

/* Return whether a signal requests termination. SIGHUP may only request a reload. */
static bool always_terminates(int number)
{
	return number == SIGTERM || number == SIGINT || number == SIGQUIT;
}

/*
 * Note the daemons, which a termination signal spares. A signal to the process group can make
 * orphans of the command's workers before this process reads it. The previous note then stands.
 */
static void note_daemons(struct parent *p)
{
	struct sessions found;

	if (p->next_daemons_ms == UINT64_MAX)
		return;
	found = daemons_find(p->command);
	p->next_daemons_ms = clock_now_ms() + DAEMONS_MS;
	if (is_pending(SIGTERM) || is_pending(SIGINT) || is_pending(SIGQUIT) ||
	    is_pending(SIGHUP)) {
		mem_free(found.ids);
	} else {
		mem_free(p->daemons.ids);
		p->daemons = found;
	}
}

/* At a signal, note the processes in other sessions that must end if it terminates the command. */
static void note_workers(struct parent *p)
{
	if (p->next_daemons_ms != UINT64_MAX)
		daemons_add_workers(&p->workers, &p->daemons, p->scope);
}

/* Empty the signalfd, and note the signals to the process group. The caller must then reap. */
static void read_signals(void *arg)
{
	struct parent *p = arg;
	struct signalfd_siginfo info;

	while (fd_read(p->children, &info, sizeof(info)) > 0) {
		const int number = (int)info.ssi_signo;

		if (number == SIGCHLD)
			continue; /* waitpid provides the details */
		signal_witness_note(&p->page->witness, number);
		if (number == SIGINT)
			p->page->is_interrupted = true;
		if (p->channels->config.leftovers != SUPERVISOR_LEAVE_DAEMONS)
			continue;
		note_workers(p);
		p->is_forward_due[number] = true;
		p->is_command_terminating |= always_terminates(number);
	}
}

/*
 * Return whether a descendant has got a termination signal from another sender, and may be handling
 * it. A signal that it ignores does not count; a background job ignores SIGINT, for example.
 */
static bool has_own_signal(const struct parent *p, const struct descendant *process)
{
	/* The command's trap may have taken long since then, but a deadline is a new request. */
	const int earlier_signal = p->page->has_expired ? 0 : p->shared_signal;

	if (!p->channels->config.is_lasting && process->group != (uint64_t)getpgrp())
		return false; /* the witness cannot tell */
	for (int number = 1; number <= SIGTERM; number++) {
		if (descendants_ignores(process, number))
			continue;
		if (number == earlier_signal || signal_witness_has_seen(&p->page->witness, number))
			return true;
	}
	return false;
}

static void terminate_process(const struct parent *p, const struct descendant *process)
{
	if (!has_own_signal(p, process))
		(void)kill((pid_t)process->pid, SIGTERM); /* it may have exited */
	(void)kill((pid_t)process->pid, SIGCONT); /* a stopped process would never exit */
}

/* Terminate all descendants, and return their count. */
static size_t terminate_all(struct parent *p)
{
	struct descendant *all;
	size_t count;

	/* A signal to all processes may have ended the command before the guard has noted it. */
	if (p->channels->config.is_lasting && (p->page->awaits_witness || is_pending(SIGTERM)))
		(void)signal_witness_await(&p->page->witness, SIGTERM, nullptr, nullptr);
	all = descendants_find(p->scope, &count);
	for (size_t i = 0; i < count; i++)
		terminate_process(p, &all[i]);
	mem_free(all);
	return count;
}

/* Return the descendants, with those that must be waited for in front, and count both. */
static struct descendant *find_awaited(const struct parent *p, size_t *awaited_out,
				       size_t *count_out)
{
	struct descendant *all = descendants_find(p->scope, count_out);

	*awaited_out = 0;
	for (size_t i = 0; i < *count_out; i++) {
		struct descendant process = all[i];
		bool is_daemon = p->leftovers == SUPERVISOR_LEAVE_DAEMONS &&
				 process.session != (uint64_t)p->session;

		if (is_daemon && p->awaits_workers)
			is_daemon = !sessions_include(&p->workers, &process, all, *count_out);
		if (is_daemon)
			continue;
		all[i] = all[*awaited_out];
		all[(*awaited_out)++] = process;
	}
	return all;
}

static void terminate_awaited(struct parent *p)
{
	size_t awaited_count, count, worker_count = 0;
	struct descendant *all;

	p->has_terminated_awaited = true;
	p->awaits_workers = p->channels->config.leftovers == SUPERVISOR_LEAVE_DAEMONS;
	p->next_daemons_ms = UINT64_MAX; /* a further signal spares the same processes */
	all = find_awaited(p, &awaited_count, &count);
	for (size_t i = 0; i < awaited_count; i++) {
		terminate_process(p, &all[i]);
		if (p->awaits_workers && all[i].session != (uint64_t)p->session)
			all[worker_count++] = all[i];
	}
	if (worker_count > 0 && p->page->workers[0] == '\0')
		descendants_describe(all, worker_count, p->page->workers);
	mem_free(all);
}

/*
 * Return whether a scan that has found only daemons may have missed a background job. The job's
 * launcher may have forked it during the scan, and then have exited or become a daemon itself.
 */
static bool may_have_missed_job(const struct parent *p)
{
	size_t awaited_count, count;

	mem_free(find_awaited(p, &awaited_count, &count));
	return awaited_count > 0 || descendants_has_exited_child();
}

/*
 * Return whether the command has exited, and all processes that it has left may keep running.
 * Otherwise, schedule the next scan for such leftovers.
 */
static bool may_exit(struct parent *p)
{
	uint64_t now_ms = clock_now_ms();
	struct descendant *found;
	size_t count, awaited_count;
	bool has_only_daemons = false;

	if (p->ended_ms == 0)
		return false; /* the command is still running */
	if (p->is_terminating || !p->is_owner_alive || now_ms >= p->page->term_ms)
		return false; /* all processes are being terminated, or are about to be */
	if (p->leftovers == SUPERVISOR_LEAVE)
		return true;
	if (now_ms < p->next_scan_ms)
		return false;
	note_daemons(p);
	found = find_awaited(p, &awaited_count, &count);
	/*
	 * If only daemons were found, scan again, in case a background job was being started during
	 * the scan. The caller knows that children remain, so a count of 0 means that /proc hides
	 * them. Wait for those, because they may be doing the work that a lock protects.
	 */
	if (count > 0 && awaited_count == 0) {
		has_only_daemons = !may_have_missed_job(p);
	} else if (now_ms >= p->ended_ms + NOTICE_MS && !p->page->is_awaiting) {
		/* The wait has become noticeable, so tell the owner once what it is waiting for. */
		descendants_describe(found, awaited_count, p->page->awaited);
		p->page->is_awaiting = true;
		wake_owner(p);
	}
	if (has_only_daemons) { /* report them in the result */
		p->page->left = (unsigned)count;
		descendants_describe(found, count, p->page->names);
	}
	mem_free(found);
	p->pause_ms = earlier(2 * p->pause_ms, SCAN_MAX_MS);
	p->next_scan_ms = now_ms + p->pause_ms;
	return has_only_daemons;
}

/* Return whether this is the status with which a shell or a wrapper reports a killed child. */
static bool reports_kill(int code)
{
	static const int fatal[] = { SIGHUP, SIGINT,  SIGQUIT, SIGABRT,
				     SIGBUS, SIGKILL, SIGSEGV, SIGTERM };

	for (size_t i = 0; i < ARRAY_COUNT(fatal); i++)
		if (code == 128 + fatal[i])
			return true;
	return false;
}

/*
 * Return whether a signal has terminated the command, which has exited with this status. SIGTERM,
 * SIGINT and SIGQUIT always count. Another signal counts only if it has killed the command.
 */
static bool was_command_terminated(struct parent *p, int status)
{
	const int number = WIFSIGNALED(status) ? WTERMSIG(status) : 0;

	/* A signal to the process group can end the command before the owner forwards it. */
	read_signals(p);
	if (p->is_command_terminating || p->was_forwarded[number] || p->is_forward_due[number])
		return true;
	if (p->leftovers != SUPERVISOR_LEAVE_DAEMONS || number == 0 || !is_pending(number))
		return false;
	note_workers(p); /* read_signals does not see a signal such as SIGALRM */
	return true;
}

/* Record the command's exit, and decide what happens to the processes that it has left. */
static void end_command(struct parent *p, int status)
{
	const bool was_terminated = was_command_terminated(p, status);

	p->command = 0;
	p->page->status = status;
	p->page->was_killed = WIFSIGNALED(status) || reports_kill(WEXITSTATUS(status));
	p->page->ended_ms = p->ended_ms = clock_now_ms();
	/* A SIGINT to the whole process group can end the command before the owner forwards it. */
	supervisor_note_interrupt(p->page);
	p->page->has_answered_interrupt = p->page->is_interrupted || p->was_forwarded[SIGINT];
	if (p->leftovers == SUPERVISOR_LEAVE_AFTER_SUCCESS) {
		/* The command may have been cut short, so none of its processes may stay. */
		if (was_terminated || p->was_forwarded[SIGHUP] || p->page->was_killed) {
			schedule_termination(p, 0);
			return;
		}
		/* After a success, wait for no leftover; after a failure, for all but daemons. */
		p->leftovers = status == 0 ? SUPERVISOR_LEAVE : SUPERVISOR_LEAVE_DAEMONS;
	}
	if (p->leftovers == SUPERVISOR_KILL) {
		/* Leftovers get the grace period to finish, unless the command was cut short. */
		bool was_cut_short = was_terminated || WIFSIGNALED(status);

		schedule_termination(p, was_cut_short ? 0 : p->channels->config.grace_ms);
		return;
	}
	p->next_scan_ms = p->ended_ms; /* may_exit scans for leftovers at once */
	/* The leftovers of a terminated command get no time to finish their work. */
	if (was_terminated && p->leftovers != SUPERVISOR_LEAVE)
		terminate_awaited(p);
}

/* Reap all exited children. Handle the command's exit, and scan sooner after a leftover's. */
static void reap_children(struct parent *p)
{
	const bool was_running = p->command > 0;
	int status;
	pid_t pid;

	read_signals(p);
	while ((pid = waitpid(-1, &status, WNOHANG)) > 0)
		if (pid == p->command)
			end_command(p, status);
		else if (p->next_scan_ms != UINT64_MAX)
			p->next_scan_ms = earlier(p->next_scan_ms, clock_now_ms() + SCAN_AGAIN_MS);
	p->has_no_children = pid < 0 && errno == ECHILD;
	if (was_running && p->page->status != 0 && !p->has_no_children)
		wake_owner(p); /* see supervisor_has_failed */
}

/*
 * Forward a signal from the owner to the command. If the command has already exited, any signal
 * other than a control signal terminates the awaited leftovers. They get SIGTERM, because
 * background processes ignore SIGINT and SIGQUIT.
 */
static void forward_signal(struct parent *p, int number, bool is_from_terminal)
{
	const bool is_witnessed = signal_witness_await(&p->page->witness, number, read_signals, p);
	const bool is_shared = is_witnessed || is_from_terminal;

	if (child_signal_kind(number) == CHILD_SIGNAL_TERMINATION)
		p->shared_signal = is_witnessed ? number : 0;
	/*
	 * The first SIGINT may have reached the command through its process group before the exit.
	 * A further one after the exit has not, so the command's status is no answer to it.
	 */
	if (number == SIGINT && p->command == 0 && p->was_forwarded[SIGINT])
		p->page->has_answered_interrupt = false;
	p->was_forwarded[number] = true;
	read_signals(p);
	if (child_signal_kind(number) != CHILD_SIGNAL_CONTROL && !p->is_forward_due[number]) {
		note_daemons(p);
		note_workers(p);
	}
	p->is_forward_due[number] = false;
	if (p->command > 0) {
		p->is_command_terminating |= always_terminates(number);
		if (!is_shared || getpgid(p->command) != getpgrp()) /* as in child_forward */
			(void)kill(p->command, number); /* not reaped, so the ID is still valid */
	} else if (p->ended_ms != 0 && child_signal_kind(number) != CHILD_SIGNAL_CONTROL) {
		if (is_witnessed && (p->is_terminating || p->has_terminated_awaited))
			return; /* this signal has ended the command, and so the leftovers too */
		terminate_awaited(p);
	}
}

/* The owner has died, or has closed the supervisor. */
static void lose_owner(struct parent *p)
{
	p->is_owner_alive = false;
	schedule_termination(p, 0);
	p->page->has_expired = 1;
}

/*
 * Carry out one order of the owner: start the command, end its input, or forward a signal to it.
 * SUPERVISOR_WAKE needs no action, because it only makes the main loop read the deadline again.
 */
static void read_control(struct parent *p)
{
	unsigned char order;
	int64_t n = fd_read(p->channels->control[0], &order, 1);

	if (n <= 0) {
		lose_owner(p);
	} else if (order == SUPERVISOR_RUN) {
		start_only(p);
	} else if (order == SUPERVISOR_END_INPUT) {
		fd_release(p->input_fd);
		p->input_fd = -1;
	} else if (order != SUPERVISOR_WAKE) {
		/* The order is a signal number, with a flag if the terminal has sent the signal. */
		forward_signal(p, order & ~SUPERVISOR_FROM_TERMINAL,
			       (order & SUPERVISOR_FROM_TERMINAL) != 0);
	}
}

/*
 * Send the signals that are due, and return the time of the next check. Each signal is due at the
 * earlier of two times: the owner's deadline in the shared page, and our own from
 * schedule_termination.
 */
static uint64_t enforce(struct parent *p)
{
	uint64_t now_ms = clock_now_ms(), owner_term_ms = p->page->term_ms;
	uint64_t term_ms = earlier(p->term_ms, owner_term_ms);
	uint64_t kill_ms = earlier(p->kill_ms, p->page->kill_ms);

	if (!p->has_run_order)
		return UINT64_MAX;
	if (now_ms >= owner_term_ms) {
		p->page->has_expired = 1;
		schedule_termination(p, 0); /* final, even if the deadline is extended now */
	}
	if (now_ms >= kill_ms) {
		if (p->command > 0) {
			p->page->status = SIGKILL; /* the wait status of a killed command */
		} else if (p->page->left == 0 && !p->is_terminating) {
			/* There was no time for SIGTERM, which would have counted the leftovers. */
			p->page->left = (unsigned)descendants_signal(p->scope, SIGKILL);
		}
		/* If some processes may not be signaled, let the owner warn, and wait for them. */
		if (!supervisor_kill(p->channels)) {
			wake_owner(p);
			descendants_kill_all(p->scope);
		}
		p->command = 0;
		return now_ms; /* let the main loop see at once that no child is left */
	}
	if (now_ms >= term_ms && !p->is_terminating) {
		size_t count = terminate_all(p);

		p->is_terminating = true;
		p->page->was_signaled = true;
		/* If the command has already exited, these processes are its leftovers. */
		p->page->left = p->command == 0 ? (unsigned)count : 0;
	}
	if (p->is_terminating)
		return kill_ms;
	return earlier(term_ms, p->next_scan_ms);
}

static void wait_until(struct parent *p, uint64_t point_ms)
{
	struct pollfd fds[] = {
		{ .fd = p->children, .events = POLLIN },
		{ .fd = p->is_owner_alive ? p->channels->control[0] : -1, .events = POLLIN },
		{ .fd = p->has_run_order ? -1 : p->channels->orders[0], .events = POLLIN }
	};
	uint64_t now_ms = clock_now_ms();
	uint64_t left_ms = point_ms > now_ms ? point_ms - now_ms : 0;

	(void)poll(fds, ARRAY_COUNT(fds), (int)num_min(left_ms, INT32_MAX));
	/* The order to run precedes any signal for its command. */
	if (fds[2].revents != 0 && !start_next(p))
		lose_owner(p);
	else if (fds[1].revents != 0)
		read_control(p);
}

static bool has_only_shelters(const struct parent *p)
{
	return p->command == 0 && p->scope == DESCENDANTS_UNSHELTERED &&
	       descendants_are_sheltered();
}

[[noreturn]] static void finish(const struct parent *p)
{
	bool shelters = p->channels->config.shelters && !p->has_no_children;

	supervisor_note_late_exit(p->page);
	if (shelters)
		shelter_enter();
	p->page->is_sheltering = shelters;
	p->page->state = SUPERVISOR_STATE_ENDED;
	fd_release(p->channels->status_pipe[1]); /* wakes the owner sooner than our exit */
	if (shelters)
		shelter_stay();
	_exit(0);
}

/* Return whether the command has exited, and has left no process that must be waited for. */
static bool is_finished(struct parent *p)
{
	return p->has_no_children || may_exit(p) || has_only_shelters(p);
}

static struct parent idle_parent(const struct supervisor_channels *channels, int children)
{
	const int input_fd = channels->config.input_fd;

	return (struct parent){ .channels = channels,
				.page = channels->page,
				.leftovers = channels->config.leftovers,
				.scope = channels->config.scope,
				.children = children,
				.input_fd = input_fd > 0 ? input_fd : -1,
				.is_owner_alive = true,
				.term_ms = UINT64_MAX,
				.kill_ms = UINT64_MAX,
				.next_scan_ms = UINT64_MAX,
				.next_daemons_ms = UINT64_MAX,
				.pause_ms = SCAN_MIN_MS };
}

/* Return whether the supervisor is lasting, and nothing of this command could affect the next. */
static bool may_stay(const struct parent *p)
{
	const struct supervisor_page *page = p->page;

	if (!p->channels->config.is_lasting || !p->has_no_children || page->error != 0)
		return false;
	if (page->was_signaled || page->is_interrupted)
		return false;
	return !page->has_expired && clock_now_ms() < page->term_ms;
}

/* Report the end of the command, and wait for another. The deadline no longer applies. */
static void stay(struct parent *p)
{
	p->page->term_ms = p->page->kill_ms = UINT64_MAX;
	p->page->state = SUPERVISOR_STATE_ENDED;
	p->page->is_reusable = true;
	wake_owner(p);
	*p = idle_parent(p->channels, p->children);
}

/* A lasting parent keeps its descriptors, because each command inherits those of the caller. */
static void become_lasting(const struct supervisor_channels *channels)
{
	own_argv_erase(environ[0]);
	drop_streams();
	fd_release(channels->orders[1]);
	environ = copy_environment(); /* putenv may free an array that the C library has made */
}

/* Serve the owner's orders and enforce the deadline, until no process is left to wait for. */
void supervisor_parent(const struct supervisor_channels *channels)
{
	struct parent p;
	sigset_t child;

	(void)prctl(PR_SET_NAME, SUPERVISOR_PARENT_NAME);
	(void)prctl(PR_SET_CHILD_SUBREAPER, 1UL);
	fd_release(channels->line[1]); /* these two ends belong to the owner */
	fd_release(channels->status_pipe[0]);
	sigemptyset(&child);
	sigaddset(&child, SIGCHLD);
	p = idle_parent(channels, signalfd(-1, &child, SFD_CLOEXEC | SFD_NONBLOCK));
	if (channels->config.is_lasting)
		become_lasting(channels);
	/* The loop ends only if the owner goes away without having ordered the command to run. */
	while (p.is_owner_alive || p.has_run_order) {
		reap_children(&p);
		if (p.has_run_order && may_stay(&p))
			stay(&p);
		else if (p.has_run_order && is_finished(&p))
			finish(&p); /* does not return */
		if (clock_now_ms() >= p.next_daemons_ms)
			note_daemons(&p);
		wait_until(&p, earlier(enforce(&p), p.next_daemons_ms));
	}
	_exit(0);
}
