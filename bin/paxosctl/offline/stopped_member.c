/*
 * Opens a stopped member's data directory for reading. If the directory is still locked, as just
 * after the member was killed, this retries for a short time.
 */
#include "bin/paxosctl/offline/stopped_member.h"

#include <errno.h>

#include "os/clock.h"

#include "base/banned.h"

enum {
	BUSY_MS = 1000,
	BUSY_STEP_MS = 20
};

int stopped_member_inspect(struct data_directory *directory, const char *dir, struct err *err)
{
	uint64_t until_ms = clock_now_ms() + BUSY_MS;
	int r = data_directory_inspect(directory, dir, err);

	for (; r == -EBUSY && clock_now_ms() < until_ms;
	     r = data_directory_inspect(directory, dir, err))
		clock_pause(BUSY_STEP_MS);
	return r;
}
