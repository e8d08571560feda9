/*
 * LD_PRELOAD library that gives a file system the latency of a share. Each read of a regular file
 * whose name begins with "slow" takes $SLOW_REQUEST_MS milliseconds, unless it is at the end.
 *
 * If $SLOW_MOST is set, that file gets one byte for each of the most reads that overlapped.
 */
#include <fcntl.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

static atomic_int waiting, most;

static void note_overlap(int count)
{
	int fd;

	if (getenv("SLOW_MOST") == NULL || count <= most)
		return;
	most = count;
	fd = open(getenv("SLOW_MOST"), O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
	(void)!pwrite(fd, "x", 1, count - 1);
	close(fd);
}

static ssize_t delay(int fd, ssize_t size)
{
	const struct timespec time = { .tv_nsec = atol(getenv("SLOW_REQUEST_MS")) * 1000000 };
	char link[32], path[4096] = "";

	(void)snprintf(link, sizeof(link), "/proc/self/fd/%d", fd);
	if (size <= 0 || readlink(link, path, sizeof(path) - 1) < 0 || path[0] != '/' ||
	    strncmp(strrchr(path, '/'), "/slow", 5) != 0)
		return size;
	note_overlap(++waiting);
	(void)nanosleep(&time, NULL);
	waiting--;
	return size;
}

ssize_t pread(int fd, void *bytes, size_t size, off_t offset)
{
	return delay(fd, syscall(SYS_pread64, fd, bytes, size, offset));
}

ssize_t read(int fd, void *bytes, size_t size)
{
	return delay(fd, syscall(SYS_read, fd, bytes, size));
}

/* sha256sum reads through stdio, whose system calls cannot be replaced. */
size_t(fread_unlocked)(void *bytes, size_t size, size_t count, FILE *file)
{
	return (size_t)delay(fileno(file), (ssize_t)fread(bytes, size, count, file));
}
