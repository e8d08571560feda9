/*
 * LD_PRELOAD library that simulates write errors on the file system of the directory
 * $FAILING_SYNC_DIR. The first $FAILING_SYNC_COUNT calls of syncfs() for it in each process fail.
 * If $FAILING_SYNC_ARMED is set, they fail only while that file exists. Nothing is flushed.
 *
 * The errors must not reach the other runs on the host, so the tools cannot record them in
 * /dev/shm, unless a test with a /dev/shm of its own sets $FAILING_SYNC_IS_RECORDED.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

int openat(int dir_fd, const char *path, int flags, ...)
{
	static const char prefix[] = "/dev/shm/holdfast-";
	va_list rest;
	mode_t mode;

	va_start(rest, flags);
	mode = va_arg(rest, mode_t);
	va_end(rest);
	if (strncmp(path, prefix, strlen(prefix)) != 0 ||
	    getenv("FAILING_SYNC_IS_RECORDED") != NULL)
		return (int)syscall(SYS_openat, dir_fd, path, flags | O_LARGEFILE, mode);
	errno = EROFS;
	return -1;
}

[[gnu::alias("openat")]] int openat64(int dir_fd, const char *path, int flags, ...);

int syncfs(int fd)
{
	static long failure_count;
	const char *directory = getenv("FAILING_SYNC_DIR"), *count = getenv("FAILING_SYNC_COUNT");
	const char *armed = getenv("FAILING_SYNC_ARMED");
	struct stat file, failing;

	if (armed != NULL && access(armed, F_OK) < 0)
		return 0;
	if (directory == NULL || count == NULL || failure_count >= strtol(count, NULL, 10))
		return 0;
	if (fstat(fd, &file) < 0 || stat(directory, &failing) < 0 || file.st_dev != failing.st_dev)
		return 0;
	failure_count++;
	errno = EIO;
	return -1;
}
