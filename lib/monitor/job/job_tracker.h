/*
 * Tracks periodic jobs from their start and end reports, and detects missed and failed runs.
 */
#ifndef MONITOR_JOB_JOB_TRACKER_H
#define MONITOR_JOB_JOB_TRACKER_H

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

/* A report over HTTP. */
struct job_ping {
	struct span name;
	enum {
		JOB_PING_START,
		JOB_PING_END
	} kind;
	uint8_t status; /* exit status, for JOB_PING_END */
	struct span run_id; /* chosen by the client, or empty */
	struct span output; /* only the last HEARTBEAT_OUTPUT_BYTES are kept */
};

/*
 * Record a report over HTTP, and set *position_out. The client may be answered once that position
 * is durable. Return false if the job is not declared.
 */
bool job_tracker_add_ping(struct job_tracker *j, const struct job_ping *ping,
			  uint64_t *position_out);

/* Call on_durable whenever more positions are durable. arg must stay valid while the loop runs. */
void job_tracker_subscribe(struct job_tracker *j, loop_fn *on_durable, void *arg);

/* What the status page and the metrics show about a job. */
struct job_details {
	const char *schedule; /* such as "30 2 * * 1-5 Europe/Berlin" or "every 1h" */
	uint64_t last_start_ms, last_end_ms, last_success_ms, next_due_ms; /* Unix time, or 0 */
	int last_status; /* -1 if no run has ended */
	uint32_t running;
	struct span output; /* of the last run that ended, with control characters escaped */
};

/* Describe a job, or return false if it is unknown. The strings are valid until the next call. */
bool job_tracker_details(const struct job_tracker *j, struct span name, struct job_details *out);

/* Return whether this position would survive a crash. Always true without storage. */
bool job_tracker_is_durable(const struct job_tracker *j, uint64_t position);

/* Store every job again, for a checkpoint. */
void job_tracker_save_all(const struct job_tracker *j);

#endif
