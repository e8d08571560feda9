/*
 * Runs a minimal init in process 1. The tool stays in the same process group, so it can use the
 * terminal, and receives the terminal's signals directly.
 */
#include "cli/init_process.h"

#include <errno.h>
#include <signal.h>
#include <stdbool.h>
#include <sys/wait.h>
#include <unistd.h>

#include "os/fd.h"

#include "base/banned.h"

/* A terminal signals the whole process group, but reports a hangup only to the session leader. */
static bool has_reached_group(const siginfo_t *info)
{
	bool is_hangup = info->si_signo == SIGHUP || info->si_signo == SIGCONT;

	return info->si_code == SI_KERNEL && !(is_hangup && getsid(0) == 1);
}

/* Reap the children that have exited, and exit if the tool is among them. */
static void reap(pid_t tool)
{
	int status;
	pid_t pid;

	while ((pid = waitpid(-1, &status, WNOHANG)) > 0)
		if (pid == tool)
			_exit(WIFSIGNALED(status) ? 128 + WTERMSIG(status) : WEXITSTATUS(status));
}

static _Noreturn void run_init(pid_t tool, const sigset_t *blocked)
{
	siginfo_t info;

	/* The standard streams stay open, because scripts in containers log to /proc/1/fd/1. */
	fd_close_others(NULL, 0);
	for (;;) {
		int number = sigwaitinfo(blocked, &info);

		if (number == SIGCHLD)
			reap(tool);
		else if (number > 0 && !has_reached_group(&info))
			(void)kill(tool, number); /* not reaped, so the ID is still valid */
	}
}

int init_process_split(void)
{
	sigset_t all, before;
	pid_t tool;
	int r;

	if (getpid() != 1)
		return 0;
	sigfillset(&all);
	(void)sigprocmask(SIG_SETMASK, &all, &before); /* cannot fail with a valid set */
	tool = fork();
	if (tool > 0)
		run_init(tool, &all);
	r = tool < 0 ? -errno : 0;
	(void)sigprocmask(SIG_SETMASK, &before, NULL);
	return r;
}
