/*
 * LD_PRELOAD library that lets a test advance the time itself. CLOCK_BOOTTIME stands still, except
 * that it advances by one second for each byte that is appended to the file $STEPPED_CLOCK.
 */
#include <errno.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

enum {
	START_S = 1000
};

int clock_gettime(clockid_t clock, struct timespec *out)
{
	const char *path = getenv("STEPPED_CLOCK");
	int saved_errno = errno;
	struct stat st;

	if (clock != CLOCK_BOOTTIME || path == NULL)
		return (int)syscall(SYS_clock_gettime, clock, out);
	*out = (struct timespec){ .tv_sec = START_S + (stat(path, &st) == 0 ? st.st_size : 0) };
	errno = saved_errno;
	return 0;
}
