/*
 * Tracks periodic jobs from their start and end reports, and detects missed and failed runs.
 */
#ifndef MONITOR_EVENT_JOB_TRACKER_H
#define MONITOR_EVENT_JOB_TRACKER_H

#include "base/err.h"
#include "codec/protocol/heartbeat.h"
#include "core/detect/job.h"
#include "monitor/event/subject_table.h"
#include "net/loop.h"

enum {
	LIMIT_HEARTBEAT_JOBS = 10000 /* maximum number of jobs per monitor */
};

struct job_tracker;

/* Where the state of jobs is stored; see journal_open. */
struct job_storage {
	/* Store a line that describes a job, and return its position. */
	uint64_t (*save)(void *arg, struct span line);
	/* Return whether the line at this position would survive a crash. */
	bool (*is_durable)(void *arg, uint64_t position);
	void *arg;
};

/* Create a tracker that reports state changes to subjects. It stores nothing by default. */
struct job_tracker *job_tracker_new(struct loop *loop, struct subject_table *subjects);

/* Store all further changes through these callbacks. storage is copied. */
void job_tracker_set_storage(struct job_tracker *j, const struct job_storage *storage);

/* Free the tracker, which may be NULL. */
void job_tracker_free(struct job_tracker *j);

/* Restore a job from a stored line. Return false if the line is invalid or the tracker is full. */
bool job_tracker_restore(struct job_tracker *j, struct span line);

/*
 * Apply an authenticated start or end report, save the job's state, and set *position_out to the
 * position of the saved line. The report may be acknowledged once that position is durable. Return
 * false if there are too many jobs.
 */
bool job_tracker_add_report(struct job_tracker *j, const struct heartbeat *report,
			    uint64_t *position_out);

/* Return whether this position would survive a crash. Always true without storage. */
bool job_tracker_is_durable(const struct job_tracker *j, uint64_t position);

/* Store every job again, for a checkpoint. */
void job_tracker_save_all(const struct job_tracker *j);

#endif
