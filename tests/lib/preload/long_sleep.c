/*
 * LD_PRELOAD library that lets $LONG_SLEEP_MS pass at once, as soon as the file $LONG_SLEEP_AFTER
 * exists. A poll(2) with a timeout then returns early, and one without a timeout sleeps on.
 */
#undef _FORTIFY_SOURCE /* it would define poll */
#include <poll.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

static int has_slept(void)
{
	const char *path = getenv("LONG_SLEEP_AFTER");

	return path != NULL && access(path, F_OK) == 0;
}

int clock_gettime(clockid_t clock, struct timespec *out)
{
	const char *ms = getenv("LONG_SLEEP_MS");
	const int r = (int)syscall(SYS_clock_gettime, clock, out);

	if (r == 0 && clock == CLOCK_BOOTTIME && ms != NULL && has_slept())
		out->tv_sec += strtoll(ms, NULL, 10) / 1000;
	return r;
}

int poll(struct pollfd *fds, nfds_t count, int timeout_ms)
{
	const struct timespec slice = { .tv_nsec = timeout_ms == 0 ? 0 : 10000000 };

	return ppoll(fds, count, timeout_ms < 0 ? NULL : &slice, NULL);
}
