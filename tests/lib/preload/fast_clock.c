/*
 * Advances CLOCK_BOOTTIME by two minutes at every call, so that a short run seems long.
 */
#include <stdatomic.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

int clock_gettime(clockid_t clock, struct timespec *out)
{
	static atomic_int calls;
	int r = (int)syscall(SYS_clock_gettime, clock, out);

	if (r == 0 && clock == CLOCK_BOOTTIME)
		out->tv_sec += 120 * (time_t)++calls;
	return r;
}
