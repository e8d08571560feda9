/*
 * What a monitor has seen and done, in the text format of Prometheus.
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
	uint64_t changes[PEER_LEFT + 1]; /* into each state */
	uint64_t mistakes; /* suspicions of a sender that was up */
	uint64_t detections[MONITOR_METRICS_BUCKETS +
			    1]; /* by the time that they took; the last: longer */
	uint64_t detection_ms; /* of all */
	uint64_t done[MONITOR_METRICS_ACTIONS], failed[MONITOR_METRICS_ACTIONS];
};

/* For each event. */
void monitor_metrics_count(struct monitor_metrics *m, const struct event *e);

/* Appends all of them, how many actions are left to do, and the state of each sender and job. */
void monitor_metrics_write(const struct monitor_metrics *m, const struct subject_table *subjects,
			   size_t left, struct buf *out);

#endif
