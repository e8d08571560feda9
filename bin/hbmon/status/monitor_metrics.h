/*
 * Provides the Prometheus metrics about what a monitor watches: counters of state changes, and the
 * current state of each sender, job and probe.
 */
#ifndef HBMON_STATUS_MONITOR_METRICS_H
#define HBMON_STATUS_MONITOR_METRICS_H

#include "daemon/metrics.h"
#include "bin/hbmon/status/status_source.h"

enum {
	MONITOR_METRICS_BUCKETS = 8
};

struct monitor_metrics {
	uint64_t changes[PEER_LEFT + 1]; /* transitions into each state */
	uint64_t mistakes; /* transitions from suspect back to up */
	uint64_t detections[MONITOR_METRICS_BUCKETS + 1]; /* histogram; the last bucket is +Inf */
	uint64_t detection_ms; /* sum of the detection times */
};

/* Update the counters, which must start zeroed. Call this for every event. */
void monitor_metrics_count(struct monitor_metrics *m, const struct event *e);

/* Write the counters and the state of each subject. */
void monitor_metrics_write(const struct monitor_metrics *m, const struct status_source *source,
			   struct metrics_writer *w);

#endif
