/*
 * LD_PRELOAD library that simulates a host that slept: CLOCK_BOOTTIME is an hour ahead once the
 * file $SUSPENDED_HOST exists, and one more second for each of its bytes.
 */
#include <errno.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/timerfd.h>
#include <time.h>
#include <unistd.h>

int clock_gettime(clockid_t clock, struct timespec *out)
{
	const char *path = getenv("SUSPENDED_HOST");
	int saved_errno = errno, r = (int)syscall(SYS_clock_gettime, clock, out);
	struct stat st;

	if (r < 0)
		return r;
	if (clock == CLOCK_BOOTTIME && path != NULL && stat(path, &st) == 0)
		out->tv_sec += 3600 + st.st_size;
	errno = saved_errno;
	return 0;
}

/* The kernel's timers know nothing of the jump, so make an event loop poll. */
int timerfd_settime(int fd, int flags, const struct itimerspec *delay, struct itimerspec *old)
{
	static const struct itimerspec soon = { .it_value.tv_nsec = 20000000 };

	(void)delay;
	return (int)syscall(SYS_timerfd_settime, fd, flags, &soon, old);
}
