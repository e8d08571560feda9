/*
 * LD_PRELOAD library that keeps a process alive for two seconds after its exit handlers have run,
 * so that a thread that still uses what they have freed has the time to crash.
 */
#include <time.h>

__attribute__((destructor)) static void linger(void)
{
	const struct timespec pause = { .tv_sec = 2 };

	(void)nanosleep(&pause, NULL);
}
