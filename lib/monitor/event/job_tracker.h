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
	LIMIT_HEARTBEAT_JOBS = 10000 /* that a monitor watches */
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

void job_tracker_set_storage(struct job_tracker *j, const struct job_storage *storage);

/* NULL is fine. */
void job_tracker_free(struct job_tracker *j);

/* A line from before a restart; false where it is none of a job. */
bool job_tracker_restore(struct job_tracker *j, struct span line);

/*
 * A report, whose sender has proven itself. False: there are too many jobs. It may be acknowledged
 * as soon as job_tracker_is_durable.
 */
bool job_tracker_add_report(struct job_tracker *j, const struct heartbeat *report,
			    uint64_t *position_out);

bool job_tracker_is_durable(const struct job_tracker *j, uint64_t position);

/* Has all of them kept again. */
void job_tracker_save_all(const struct job_tracker *j);

#endif
