/* LD_PRELOAD library that simulates a lack of memory for new environment variables. */
#include <errno.h>
#include <stdlib.h>

int setenv(const char *, const char *, int)
{
	errno = ENOMEM;
	return -1;
}
