/*
 * Runs the shell command $BEFORE_COMMAND just before a process creates a directory or a hard link,
 * or resolves a path, whose last component is $BEFORE_NAME.
 */
#include <dlfcn.h>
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

char *realpath(const char *path, char *resolved)
{
	char *(*next)(const char *, char *);

	*(void **)&next = dlvsym(RTLD_NEXT, "realpath", "GLIBC_2.3");
	if (next == NULL)
		*(void **)&next = dlsym(RTLD_NEXT, "realpath");
	run_command(path);
	return next(path, resolved);
}

char *__realpath_chk(const char *path, char *resolved, size_t size)
{
	(void)size;
	return realpath(path, resolved);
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
