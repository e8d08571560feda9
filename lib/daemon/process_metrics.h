/*
 * The process_* metrics that all Prometheus client libraries export: CPU time, memory, descriptors
 * and start time.
 */
#ifndef DAEMON_PROCESS_METRICS_H
#define DAEMON_PROCESS_METRICS_H

#include "daemon/metrics.h"

/* Write the metrics of this process. Those that need /proc are omitted if it cannot be read. */
void process_metrics_write(struct metrics_writer *w);

#endif
