/*
 * LD_PRELOAD library that simulates a disk that hangs. While the file $HUNG_DISK exists,
 * fdatasync() and fsync() do not return.
 */
#include <stdlib.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

static void wait_for_disk(void)
{
	const struct timespec pause = { .tv_nsec = 10000000 };
	const char *path = getenv("HUNG_DISK");

	while (path != NULL && access(path, F_OK) == 0)
		(void)nanosleep(&pause, NULL);
}

int fdatasync(int fd)
{
	wait_for_disk();
	return (int)syscall(SYS_fdatasync, fd);
}

int fsync(int fd)
{
	wait_for_disk();
	return (int)syscall(SYS_fsync, fd);
}
