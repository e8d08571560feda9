/*
 * The jobs that a monitor knows, and whether they run in time. Whoever keeps their lines
 * (jobs_config) can give them back after a restart.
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

struct jobs;

struct job_entry {
	struct job job;
	char name[HEARTBEAT_NAME_BYTES + 1];
	uint64_t changed_ms; /* since 1970 */
	uint64_t run; /* the run that the change is about; with overlaps, not always the latest */
	struct span output; /* of the run that is told; valid during the call */
	/* private */
	struct jobs *owner;
	struct loop_timer *timer;
};

typedef void jobs_fn(void *arg, const struct job_entry *e);

/* Keeps what is known of a job now, and returns the line's position. */
typedef uint64_t jobs_keep_fn(void *arg, struct span line);

/* Whether what is at this position would outlive a crash. */
typedef bool jobs_is_kept_fn(void *arg, uint64_t position);

struct jobs_config {
	struct loop *loop;
	jobs_fn *on_change;
	jobs_keep_fn *keep; /* or NULL: nothing is kept */
	jobs_is_kept_fn *is_kept;
	void *arg; /* of all */
};

struct jobs *jobs_new(const struct jobs_config *config);

/* NULL is fine. */
void jobs_free(struct jobs *j);

/* A line from before a restart; false where it is none of a job. */
bool jobs_restore(struct jobs *j, struct span line);

/*
 * A report, whose sender has proven itself. False: there are too many jobs. It may be acknowledged
 * as soon as jobs_is_kept.
 */
bool jobs_add_report(struct jobs *j, const struct heartbeat *report, uint64_t *position_out);

bool jobs_is_kept(const struct jobs *j, uint64_t position);

/* Has all of them kept again. */
void jobs_keep_all(const struct jobs *j);

#endif
