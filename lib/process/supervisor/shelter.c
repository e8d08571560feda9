/*
 * Turns this process into a *shelter*: an ancestor for the background processes that a command has
 * left running. The supervisors of enclosing commands can then skip the shelter and its
 * descendants, instead of waiting for them or terminating them.
 *
 * A supervisor recognizes a shelter by its process name together with an RLIMIT_RSS of 0; the name
 * alone is not enough, because any program may have it. That limit is a convenient marker: Linux
 * does not enforce it, always allows lowering it, and shows it to all users in /proc/PID/stat,
 * which every scan of /proc reads anyway. Unlike a comparison of executables, the marker also works
 * for a `once step` that runs as another user, or after an upgrade.
 *
 * The marker is not a security boundary: any command can obtain a real shelter by running `once
 * step`.
 */
#include "process/supervisor/shelter.h"

#include <fcntl.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include "os/fd.h"
#include "process/descendants.h"

#include "base/banned.h"

void shelter_enter(void)
{
	(void)setrlimit(RLIMIT_RSS, &(struct rlimit){ 0 });
	(void)prctl(PR_SET_NAME, DESCENDANTS_SHELTER_NAME);
	(void)prctl(PR_SET_CHILD_SUBREAPER, 1UL);
	(void)setsid();
}

static bool has_child(void)
{
	pid_t pid;

	do
		pid = waitpid(-1, NULL, WNOHANG);
	while (pid > 0);
	return pid == 0;
}

void shelter_stay(void)
{
	const struct timespec interval = { .tv_sec = 1 };
	int null = fd_open("/dev/null", O_RDWR, 0);
	sigset_t child;

	for (int fd = 0; fd <= 2; fd++)
		(void)dup2(null, fd);
	fd_close_others(NULL, 0);
	(void)!chdir("/"); /* do not keep a file system busy */
	sigemptyset(&child);
	sigaddset(&child, SIGCHLD);
	(void)sigprocmask(SIG_BLOCK, &child, NULL);
	while (has_child() && getppid() != 1)
		(void)sigtimedwait(&child, NULL, &interval);
	_exit(0);
}
