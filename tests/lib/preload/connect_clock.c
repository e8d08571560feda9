/*
 * LD_PRELOAD library that advances CLOCK_BOOTTIME by 100 ms at every connect(), so that a program
 * that makes ten connections per second never pauses.
 */
#include <stdint.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

enum {
	STEP_NS = 100000000,
	SECOND = 1000000000
};

static _Atomic int64_t ahead_ns;

/* The type of the address in <sys/socket.h> depends on the C library. */
int connect(int fd, const void *address, unsigned size);

int connect(int fd, const void *address, unsigned size)
{
	ahead_ns += STEP_NS;
	return (int)syscall(SYS_connect, fd, address, size);
}

int clock_gettime(clockid_t clock, struct timespec *out)
{
	int r = (int)syscall(SYS_clock_gettime, clock, out);

	if (r == 0 && clock == CLOCK_BOOTTIME) {
		int64_t ns = out->tv_nsec + ahead_ns;

		out->tv_sec += ns / SECOND;
		out->tv_nsec = ns % SECOND;
	}
	return r;
}
