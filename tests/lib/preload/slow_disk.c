/*
 * LD_PRELOAD library that simulates a stalled disk. From the seventh call on, pread() blocks until
 * the file $SLOW_DISK contains " of " (as a progress line does), for up to 20 seconds per call.
 */
#include <fcntl.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

static bool has_words(void)
{
	char text[4096] = "";
	int fd = open(getenv("SLOW_DISK"), O_RDONLY | O_CLOEXEC);
	ssize_t size = read(fd, text, sizeof(text) - 1);

	close(fd);
	return size > 0 && strstr(text, " of ") != NULL;
}

ssize_t pread64(int fd, void *to, size_t size, off_t offset)
{
	static const struct timespec pause = { .tv_nsec = 10000000 };
	static atomic_int reads;

	if (atomic_fetch_add(&reads, 1) >= 6)
		for (int i = 0; i < 2000 && !has_words(); i++)
			(void)nanosleep(&pause, NULL);
	return syscall(SYS_pread64, fd, to, size, offset);
}

ssize_t pread(int fd, void *to, size_t size, off_t offset)
{
	return pread64(fd, to, size, offset);
}
