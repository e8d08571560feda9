/*
 * LD_PRELOAD library that advances CLOCK_BOOTTIME only in clock_nanosleep(2), which then takes no
 * real time. With --limit-rate, the time of a run thus depends only on the bytes that it reads.
 */
#include <stdint.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

enum {
	SECOND = 1000000000
};

static _Atomic int64_t now_ns = SECOND;

int clock_gettime(clockid_t clock, struct timespec *out)
{
	const int64_t ns = now_ns;

	if (clock != CLOCK_BOOTTIME)
		return (int)syscall(SYS_clock_gettime, clock, out);
	*out = (struct timespec){ .tv_sec = ns / SECOND, .tv_nsec = ns % SECOND };
	return 0;
}

int clock_nanosleep(clockid_t clock, int flags, const struct timespec *time, struct timespec *left)
{
	(void)clock, (void)flags, (void)left;
	now_ns += (int64_t)time->tv_sec * SECOND + time->tv_nsec;
	return 0;
}
