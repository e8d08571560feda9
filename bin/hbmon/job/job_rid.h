/*
 * Tells apart the runs of a job whose pings have the same run ID (the query parameter rid).
 */
#ifndef HBMON_JOB_JOB_RID_H
#define HBMON_JOB_JOB_RID_H

#include "core/detect/job.h"

struct job_ping;

/* Return the latest of the runs that have used the same rid as the run with this ID, or NULL. */
const struct job_run *job_rid_last_use(const struct job_history *h, uint64_t id);

/*
 * Return the ID for the next use of a rid. It is odd too, is not in h, and is the same on all
 * monitors that know the same runs.
 */
uint64_t job_rid_next_id(const struct job_history *h, uint64_t id);

/*
 * Return whether a ping is about a new run, although it has the rid of this run of h. The runs of h
 * must have been pinned with job_history_pin.
 */
bool job_rid_is_reused(const struct job_history *h, const struct job_ping *ping,
		       const struct job_run *run, uint64_t now_ms);

#endif
