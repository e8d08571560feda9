/*
 * LD_PRELOAD library that freezes the wall clock at $FIXED_CLOCK, in seconds since the epoch, or at
 * the modification time of $FIXED_CLOCK_FILE while that file exists. The other clocks keep running,
 * but $UPTIME_SHIFT seconds are added to CLOCK_BOOTTIME.
 */
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

int clock_gettime(clockid_t clock, struct timespec *out)
{
	const char *seconds = getenv("FIXED_CLOCK"), *file = getenv("FIXED_CLOCK_FILE");
	const char *shift = getenv("UPTIME_SHIFT");
	struct stat st;

	if (clock == CLOCK_BOOTTIME && shift != NULL) {
		int r = (int)syscall(SYS_clock_gettime, clock, out);

		out->tv_sec += strtoll(shift, NULL, 10);
		return r;
	}
	if (clock == CLOCK_REALTIME && file != NULL && stat(file, &st) == 0) {
		*out = st.st_mtim;
		return 0;
	}
	if (clock != CLOCK_REALTIME || seconds == NULL)
		return (int)syscall(SYS_clock_gettime, clock, out);
	*out = (struct timespec){ .tv_sec = strtoll(seconds, NULL, 10) };
	return 0;
}
