/*
 * Keeps statistics of a probe's health checks (counts, failures and latency) in time buckets that
 * cover the last hour, the last day and the last 30 days.
 *
 * The buckets also correct the probe's availability. Availability is first computed from the
 * probe's up and down events, but these lag behind the checks and ignore sporadic failures. Each
 * bucket therefore stores the downtime to add or subtract (lost_ms) so that the result agrees with
 * the checks.
 */
#ifndef HBMON_PROBE_PROBE_HISTORY_H
#define HBMON_PROBE_PROBE_HISTORY_H

#include "bin/hbmon/journal/journal.h"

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

/* Add checks that ended at checks->start_ms. */
void probe_history_add(struct probe_history *h, const struct probe_bucket *checks);

/* Pass h->unsaved to each as a line, and empty it. For a checkpoint, also pass all buckets. */
void probe_history_save(struct probe_history *h, const char *name, bool is_checkpoint,
			journal_line_fn *each, void *arg);

/* A line from probe_history_save. */
struct probe_record {
	struct span name;
	size_t range; /* PROBE_HISTORY_RANGES for new checks; otherwise the bucket repeats some */
	struct probe_bucket bucket;
};

/* Parse a line. Return false if it is not from probe_history_save. */
bool probe_history_parse(struct span line, struct probe_record *out);

/* Apply a saved line. */
void probe_history_restore(struct probe_history *h, const struct probe_record *record);

#endif
