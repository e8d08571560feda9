/*
 * Renders the charts on the status page of one subject: a job's latest runs, and a probe's latency.
 */
#ifndef HBMON_STATUS_STATUS_CHARTS_H
#define HBMON_STATUS_STATUS_CHARTS_H

#include "base/buf.h"
#include "bin/hbmon/status/status_view.h"

/* Append the section with the runs of the job that the view selects. */
void status_charts_add_runs(const struct status_view *v, const struct job_details *d,
			    struct buf *out);

/* Append a probe's graph, with the mean latency above its axis and the share of failures below. */
void status_charts_add_graph(const struct status_view *v, const struct probe_history *history,
			     struct buf *out);

#endif
