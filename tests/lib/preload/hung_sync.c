/*
 * LD_PRELOAD library that simulates an unrelated disk that hangs. sync() appends its process ID to
 * the file $HUNG_SYNC, and does not return while that file exists. It flushes nothing.
 */
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

void sync(void)
{
	const struct timespec pause = { .tv_nsec = 10000000 };
	const char *path = getenv("HUNG_SYNC");
	int fd = path == NULL ? -1 : open(path, O_WRONLY | O_APPEND | O_CLOEXEC);

	if (fd < 0)
		return;
	dprintf(fd, "%d\n", (int)getpid());
	close(fd);
	while (access(path, F_OK) == 0)
		(void)nanosleep(&pause, NULL);
}
