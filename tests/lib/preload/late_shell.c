/*
 * LD_PRELOAD library that makes `sh -n` finish just after its timeout: the shell starts only when
 * its parent is about to signal it, and the signal is sent only when it has exited.
 */
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

__attribute__((constructor)) static void await_timeout(int count, char **args)
{
	while (count > 1 && strcmp(args[1], "-nc") == 0 && access("timed-out", F_OK) < 0)
		poll(NULL, 0, 10);
}

int kill(pid_t pid, int number)
{
	siginfo_t info;

	if (pid > 0 && number != 0) {
		close(creat("timed-out", 0600));
		waitid(P_PID, (id_t)pid, &info, WEXITED | WNOWAIT);
	}
	return (int)syscall(SYS_kill, pid, number);
}
