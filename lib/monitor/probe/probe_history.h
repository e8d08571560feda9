/*
 * The checks of one probe, summed in buckets for the last hour, day and 30 days.
 *
 * Availability is first computed from events, which lag behind the checks and ignore sporadic
 * failures. lost_ms is the correction that makes it agree with the checks.
 */
#ifndef MONITOR_PROBE_PROBE_HISTORY_H
#define MONITOR_PROBE_PROBE_HISTORY_H

#include "base/buf.h"

enum {
	PROBE_HISTORY_RANGES = 3,
	PROBE_HISTORY_BUCKETS = 60 /* in each range */
};

struct probe_bucket {
	uint64_t start_ms; /* Unix time */
	uint64_t total_us; /* the mean latency is total_us / (checks - failed) */
	uint32_t checks, failed; /* without the checks that this monitor was unable to make */
	uint32_t max_us; /* like total_us, of the checks that passed */
	int32_t lost_ms; /* uptime in which checks failed, minus downtime in which they passed */
};

/* A zeroed struct is empty. */
struct probe_history {
	struct probe_bucket rings[PROBE_HISTORY_RANGES][PROBE_HISTORY_BUCKETS]; /* private */
	struct probe_bucket unsaved; /* the latest checks; start_ms is the time of the last one */
};

/*
 * Store the buckets of the shortest range that covers range_ms, oldest first. They have equal
 * lengths, the last one contains now_ms, and those without data have no checks. h may be NULL.
 */
void probe_history_read(const struct probe_history *h, uint64_t range_ms, uint64_t now_ms,
			struct probe_bucket out[static PROBE_HISTORY_BUCKETS]);

#endif
