/*
 * Implements the clock by which leases expire in a local: store. It follows the host's uptime, and
 * uses the wall clock to bridge a reboot.
 */
#include "core/kv/store_clock.h"

#include <string.h>

#include "base/banned.h"

/* September 2020. An earlier date comes from a clock that had not been set yet. */
#define PLAUSIBLE_WALL_MS UINT64_C(1600000000000)

/* The latest time at which the clock resumes. It leaves room for any uptime and TTL. */
#define RESUMED_MAX_MS (UINT64_C(1) << 62)

uint64_t store_clock_now_ms(const struct store_clock *c, const struct host_time *host)
{
	uint64_t now_ms = host->uptime_ms + (uint64_t)c->offset_ms;

	return now_ms > INT64_MAX ? 0 : now_ms; /* a negative sum has wrapped around */
}

void store_clock_record(struct store_clock *c, const struct host_time *host)
{
	c->commit_ms = store_clock_now_ms(c, host);
	c->commit_wall_ms = host->wall_ms;
}

bool store_clock_resume(struct store_clock *c, const struct host_time *host, bool has_live_owner)
{
	uint64_t now_ms = c->commit_ms;

	if (has_live_owner || memcmp(c->boot_id, host->boot_id, sizeof(c->boot_id)) == 0)
		return false; /* the host has not rebooted */
	if (c->commit_wall_ms >= PLAUSIBLE_WALL_MS && host->wall_ms > c->commit_wall_ms)
		now_ms += host->wall_ms - c->commit_wall_ms;
	if (now_ms > RESUMED_MAX_MS)
		now_ms = RESUMED_MAX_MS;
	c->offset_ms = (int64_t)now_ms - (int64_t)host->uptime_ms;
	memcpy(c->boot_id, host->boot_id, sizeof(c->boot_id));
	return true;
}
