/*
 * LD_PRELOAD library that advances CLOCK_BOOTTIME only in clock_nanosleep(2), which then takes no
 * real time. With --limit-rate, the time of a run thus depends only on the bytes that it reads.
 * Each byte of the file $INSTANT_SLEEP_FILE adds a second, so another process can advance the
 * clock.
 */
#include <errno.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

enum {
	SECOND = 1000000000
};

static _Atomic int64_t now_ns = SECOND;

static time_t added_seconds(void)
{
	const char *path = getenv("INSTANT_SLEEP_FILE");
	const int saved_errno = errno;
	struct stat st;
	const time_t seconds = path != NULL && stat(path, &st) == 0 ? st.st_size : 0;

	errno = saved_errno;
	return seconds;
}

int clock_gettime(clockid_t clock, struct timespec *out)
{
	const int64_t ns = now_ns;

	if (clock != CLOCK_BOOTTIME)
		return (int)syscall(SYS_clock_gettime, clock, out);
	*out = (struct timespec){ .tv_sec = ns / SECOND, .tv_nsec = ns % SECOND };
	out->tv_sec += added_seconds();
	return 0;
}

int clock_nanosleep(clockid_t clock, int flags, const struct timespec *time, struct timespec *left)
{
	(void)clock, (void)flags, (void)left;
	now_ns += (int64_t)time->tv_sec * SECOND + time->tv_nsec;
	return 0;
}
