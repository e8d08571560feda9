/*
 * A shelter is recognized by its process name, which every scan of /proc reads anyway.
 */
#include "process/shelter.h"

#include <fcntl.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "os/fd.h"
#include "process/descendants.h"
#include "process/supervisor_shared.h"

#include "base/banned.h"

void shelter_enter(void)
{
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
	while (has_child() && (descendants_may_have_ancestor(SUPERVISOR_PARENT_NAME) ||
			       descendants_may_have_ancestor(SUPERVISOR_GUARD_NAME)))
		(void)sigtimedwait(&child, NULL, &interval);
	_exit(0);
}
