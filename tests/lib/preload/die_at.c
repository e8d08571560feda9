/*
 * LD_PRELOAD library that kills the process just before its Nth externally visible call, where N is
 * $DIE_AT. Sends, positional writes, syncs, links, renames and unlinks count. A test covers every
 * relevant crash point by trying each N in turn.
 *
 * It is also killed before it sends the text $DIE_BEFORE, and stopped before it sends $STOP_BEFORE.
 * It is killed after it has sent the text $DIE_AFTER to a store, and stopped after $STOP_AFTER.
 *
 * If $DIE_OF is set, only the program with that name is killed, not the programs that it starts.
 * If $DIE_ARMED is set, calls count only while that file exists.
 */
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

static void count_call(void)
{
	static atomic_int calls;
	const char *last = getenv("DIE_AT"), *name = getenv("DIE_OF"), *armed = getenv("DIE_ARMED");

	if (armed != NULL && access(armed, F_OK) < 0)
		return;
	if (name != NULL && strcmp(name, program_invocation_short_name) != 0)
		return;
	if (last != NULL && atomic_fetch_add(&calls, 1) + 1 == atoi(last))
		(void)kill(getpid(), SIGKILL);
}

static void signal_if_found(const char *variable, int number, const void *bytes, size_t size)
{
	const char *text = getenv(variable);

	if (text != NULL && memmem(bytes, size, text, strlen(text)) != NULL)
		(void)raise(number);
}

ssize_t send(int fd, const void *bytes, size_t size, int flags)
{
	signal_if_found("DIE_BEFORE", SIGKILL, bytes, size);
	signal_if_found("STOP_BEFORE", SIGSTOP, bytes, size);
	count_call();
	return sendto(fd, bytes, size, flags, NULL, 0);
}

ssize_t sendmsg(int fd, const struct msghdr *message, int flags)
{
	ssize_t sent;

	count_call();
	sent = syscall(SYS_sendmsg, fd, message, flags);
	for (size_t i = 0; sent > 0 && i < message->msg_iovlen; i++) {
		const struct iovec *piece = &message->msg_iov[i];

		signal_if_found("DIE_AFTER", SIGKILL, piece->iov_base, piece->iov_len);
		signal_if_found("STOP_AFTER", SIGSTOP, piece->iov_base, piece->iov_len);
	}
	return sent;
}

ssize_t pwrite(int fd, const void *bytes, size_t size, off_t offset)
{
	count_call();
	return syscall(SYS_pwrite64, fd, bytes, size, offset);
}

ssize_t pwrite64(int fd, const void *bytes, size_t size, off64_t offset)
{
	return pwrite(fd, bytes, size, offset);
}

ssize_t pwritev(int fd, const struct iovec *pieces, int count, off_t offset)
{
	ssize_t (*next)(int, const struct iovec *, int, off_t);

	count_call();
	*(void **)&next = dlsym(RTLD_NEXT, "pwritev");
	return next(fd, pieces, count, offset);
}

int fdatasync(int fd)
{
	count_call();
	return (int)syscall(SYS_fdatasync, fd);
}

/* Return whether fd is a directory above the working directory. */
static bool is_ancestor(int fd)
{
	char link[32], path[PATH_MAX], cwd[PATH_MAX];
	ssize_t size;

	(void)snprintf(link, sizeof(link), "/proc/self/fd/%d", fd);
	size = readlink(link, path, sizeof(path));
	if (size <= 0 || getcwd(cwd, sizeof(cwd)) == NULL)
		return false;
	return strncmp(cwd, path, (size_t)size) == 0 && (size == 1 || cwd[size] == '/');
}

int fsync(int fd)
{
	if (!is_ancestor(fd)) /* the count must not depend on where the test runs */
		count_call();
	return (int)syscall(SYS_fsync, fd);
}

int link(const char *old, const char *new)
{
	count_call();
	return (int)syscall(SYS_linkat, AT_FDCWD, old, AT_FDCWD, new, 0);
}

int linkat(int old_dir, const char *old, int new_dir, const char *new, int flags)
{
	count_call();
	return (int)syscall(SYS_linkat, old_dir, old, new_dir, new, flags);
}

int rename(const char *old, const char *new)
{
	count_call();
	return (int)syscall(SYS_renameat2, AT_FDCWD, old, AT_FDCWD, new, 0);
}

int unlink(const char *path)
{
	count_call();
	return (int)syscall(SYS_unlinkat, AT_FDCWD, path, 0);
}

int renameat(int old_dir, const char *old, int new_dir, const char *new)
{
	count_call();
	return (int)syscall(SYS_renameat2, old_dir, old, new_dir, new, 0);
}

int unlinkat(int dir, const char *path, int flags)
{
	count_call();
	return (int)syscall(SYS_unlinkat, dir, path, flags);
}
