/*
 * Runs the shell command $BEFORE_COMMAND just before a process creates a directory or a hard link
 * whose last component is $BEFORE_NAME.
 */
#include <fcntl.h>
#include <spawn.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

static void run_command(const char *path)
{
	const char *name = getenv("BEFORE_NAME"), *slash = strrchr(path, '/');
	char shell[] = "sh", option[] = "-c";
	char *argv[] = { shell, option, getenv("BEFORE_COMMAND"), NULL };
	pid_t pid;

	if (name == NULL || strcmp(slash == NULL ? path : slash + 1, name) != 0)
		return;
	unsetenv("BEFORE_NAME");
	if (posix_spawn(&pid, "/bin/sh", NULL, NULL, argv, environ) == 0)
		waitpid(pid, NULL, 0);
}

int mkdirat(int dir_fd, const char *path, mode_t mode)
{
	run_command(path);
	return (int)syscall(SYS_mkdirat, dir_fd, path, mode);
}

int mkdir(const char *path, mode_t mode)
{
	return mkdirat(AT_FDCWD, path, mode);
}

int linkat(int from_fd, const char *from, int to_fd, const char *to, int flags)
{
	run_command(to);
	return (int)syscall(SYS_linkat, from_fd, from, to_fd, to, flags);
}

int link(const char *from, const char *to)
{
	return linkat(AT_FDCWD, from, AT_FDCWD, to, 0);
}
