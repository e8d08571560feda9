/*
 * LD_PRELOAD library that sets the wall clock back while the file $OLD_CLOCK exists, by
 * $OLD_CLOCK_SECONDS or one hour. The other clocks are unaffected, as when an administrator changes
 * the time.
 */
#include <stdlib.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

int clock_gettime(clockid_t clock, struct timespec *out)
{
	const char *path = getenv("OLD_CLOCK"), *seconds = getenv("OLD_CLOCK_SECONDS");
	int r = (int)syscall(SYS_clock_gettime, clock, out);

	if (r == 0 && clock == CLOCK_REALTIME && path != NULL && access(path, F_OK) == 0)
		out->tv_sec -= seconds == NULL ? 3600 : strtol(seconds, NULL, 10);
	return r;
}
