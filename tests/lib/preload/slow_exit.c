/*
 * LD_PRELOAD library that keeps a process alive for two seconds after its exit handlers have run,
 * so that a thread that still uses what they have freed has the time to crash.
 */
#include <unistd.h>

__attribute__((destructor)) static void linger(void)
{
	sleep(2);
}
