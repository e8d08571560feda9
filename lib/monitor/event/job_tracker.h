/*
 * The jobs that a monitor knows, and whether they run in time. Whoever keeps their lines
 * (job_tracker_config) can give them back after a restart.
 */
#ifndef MONITOR_EVENT_JOB_TRACKER_H
#define MONITOR_EVENT_JOB_TRACKER_H

#include "base/err.h"
#include "codec/protocol/heartbeat.h"
#include "core/detect/job.h"
#include "net/loop.h"

enum {
	LIMIT_HEARTBEAT_JOBS = 10000 /* that a monitor watches */
};

struct job_tracker;

struct job_entry {
	struct job_state job;
	char name[HEARTBEAT_NAME_BYTES + 1];
	uint64_t changed_ms; /* since 1970 */
	uint64_t run; /* the run that the change is about; with overlaps, not always the latest */
	struct span output; /* of the run that is told; valid during the call */
	/* private */
	struct job_tracker *owner;
	struct loop_timer *timer;
};

typedef void job_tracker_fn(void *arg, const struct job_entry *e);

/* Keeps what is known of a job now, and returns the line's position. */
typedef uint64_t job_tracker_save_fn(void *arg, struct span line);

/* Whether what is at this position would outlive a crash. */
typedef bool job_tracker_is_durable_fn(void *arg, uint64_t position);

struct job_tracker_config {
	struct loop *loop;
	job_tracker_fn *on_change;
	job_tracker_save_fn *keep; /* or NULL: nothing is kept */
	job_tracker_is_durable_fn *is_kept;
	void *arg; /* of all */
};

struct job_tracker *job_tracker_new(const struct job_tracker_config *config);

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
