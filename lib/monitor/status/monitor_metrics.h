/*
 * Counts a monitor's events and actions, and writes them in the Prometheus text format.
 */
#ifndef MONITOR_STATUS_MONITOR_METRICS_H
#define MONITOR_STATUS_MONITOR_METRICS_H

#include "base/buf.h"
#include "monitor/event/subject_table.h"

enum {
	MONITOR_METRICS_BUCKETS = 8,
	MONITOR_METRICS_ACTIONS = 4
};

struct monitor_metrics {
	uint64_t changes[PEER_LEFT + 1]; /* transitions into each state */
	uint64_t mistakes; /* transitions from suspect back to up */
	uint64_t detections[MONITOR_METRICS_BUCKETS + 1]; /* histogram; the last bucket is +Inf */
	uint64_t detection_ms; /* sum of the detection times */
	/* Successful and failed attempts, indexed by event kind minus EVENT_HOOK. */
	uint64_t done[MONITOR_METRICS_ACTIONS], failed[MONITOR_METRICS_ACTIONS];
};

/* Update the counters, which must start zeroed. Call this for every event. */
void monitor_metrics_count(struct monitor_metrics *m, const struct event *e);

/*
 * Append all metrics, including the state of each subject. left is the number of pending actions.
 */
void monitor_metrics_write(const struct monitor_metrics *m, const struct subject_table *subjects,
			   size_t left, struct buf *out);

#endif
