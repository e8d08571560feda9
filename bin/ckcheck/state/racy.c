/*
 * Waits, before a recently written file is hashed, until the clock has advanced far enough that
 * another write would change the file's timestamps. Such a write could otherwise be mistaken for
 * corruption later.
 *
 * The granularity of a file system's timestamps cannot be queried, so it is inferred from the
 * mtime: a whole number of seconds suggests a coarse one, as on FAT.
 */
#include "bin/ckcheck/state/racy.h"

#include "os/clock.h"

#include "base/banned.h"

enum {
	TICK_MS = 21, /* the kernel's clock tick, and the 10 ms of exFAT */
	COARSE_MS = 2000 + TICK_MS, /* FAT */
	WAIT_MAX_MS = 10000, /* per update; reached only if files are written during the update */
	NS_PER_MS = 1000000,
	NS_PER_S = 1000000000
};

/* Return the time until `time_ns` is `step_ms` in the past, or 0 if it is not near the present. */
static int64_t time_left_ms(uint64_t time_ns, int64_t step_ms, int64_t now_ms)
{
	int64_t left_ms = (int64_t)time_ns / NS_PER_MS + step_ms - now_ms;

	return left_ms > 0 && left_ms <= 2 * step_ms ? left_ms : 0;
}

bool racy_wait(const struct stamp *stamp, uint64_t *waited_ms)
{
	int64_t now_ms = (int64_t)clock_wall_ms();
	/* An mtime in whole seconds suggests a file system with coarse timestamps. */
	int64_t step_ms = stamp->mtime_ns % NS_PER_S == 0 ? COARSE_MS : TICK_MS;
	int64_t mtime_left_ms = time_left_ms(stamp->mtime_ns, step_ms, now_ms);
	int64_t ctime_left_ms = time_left_ms(stamp->ctime_ns, TICK_MS, now_ms);
	uint64_t wait_ms =
		(uint64_t)(mtime_left_ms > ctime_left_ms ? mtime_left_ms : ctime_left_ms);

	/* An mtime can be set to the future, but only a file server's clock puts a ctime there. */
	if ((int64_t)stamp->mtime_ns / NS_PER_MS > now_ms + step_ms &&
	    (int64_t)stamp->ctime_ns / NS_PER_MS > now_ms + step_ms)
		return false;
	if (wait_ms == 0)
		return true; /* the ticks of both timestamps are over */
	if (*waited_ms >= WAIT_MAX_MS)
		return false;
	clock_pause(wait_ms);
	*waited_ms += wait_ms;
	return true;
}

struct stamp racy_stamp(const struct stamp *stamp, bool is_racy)
{
	struct stamp recorded = *stamp;

	if (is_racy)
		recorded.ctime_ns = 0;
	return recorded;
}
