/*
 * The record that one hbmon monitor stores about a periodic job, such as its recent runs, and
 * shares with the other monitors. Each monitor writes only its own record. It computes the job's
 * state (core/detect/job.h) from the merged records of all monitors.
 *
 * All times are Unix times in milliseconds, and 0 stands for none.
 */
#ifndef CORE_DETECT_JOB_RECORD_H
#define CORE_DETECT_JOB_RECORD_H

#include "base/span.h"
#include "core/detect/job.h"

enum {
	JOB_RECORD_OUTPUT_BYTES = 1000,
	JOB_RECORD_HOST_BYTES = 64,
	JOB_RECORD_BYTES = 2048 /* enough for any encoded record */
};

/* A zeroed struct is an empty record. */
struct job_record {
	uint64_t declaration; /* identifies the declared schedule; 0 if the job is not declared */
	uint64_t declared_ms; /* when that schedule was first seen */
	bool is_renewed; /* in a merged record: earlier declarations have ended; not stored */
	uint64_t success_ms; /* the end of the last successful run */
	uint64_t output_run; /* the ID of the run that wrote the output */
	struct span output; /* borrowed */
	struct job_history history;
	uint64_t host_since_ms; /* the runs that started at this time or later ran on host */
	struct span host; /* borrowed; empty if unknown */
};

/* Encode a record whose history has been trimmed, and return the size. */
size_t job_record_write(const struct job_record *r, uint8_t bytes[static JOB_RECORD_BYTES]);

/* Decode a record, whose spans then point into bytes. Return false if they are malformed. */
bool job_record_read(struct job_record *out, struct span bytes);

/* Note the host of a run that is starting. host is borrowed, and truncated if necessary. */
void job_record_set_host(struct job_record *r, uint64_t run, struct span host);

/*
 * Merge one monitor's record into all, except for its output and host. all starts empty, apart from
 * the declaration of the monitor that will evaluate it. If the writer is not live, its connections
 * count as broken, and its declaration is ignored because it may be obsolete.
 */
void job_record_merge(struct job_record *all, const struct job_record *one, bool is_live);

/*
 * Add the record of a former monitor to own, except for its declaration. Its connections count as
 * broken. own may then borrow the output and host of former, and its history must be trimmed.
 */
void job_record_inherit(struct job_record *own, const struct job_record *former);

/* Drop the old runs. Call this after the last job_record_merge. */
void job_record_finish(struct job_record *all);

/* Return the latest time in the record. */
uint64_t job_record_latest_ms(const struct job_record *r);

/* Add step_ms to every time in the record, because the clock has been set. */
void job_record_shift(struct job_record *r, int64_t step_ms);

/* Separates the times that an earlier process has stored in a record from those of this process. */
struct job_record_origin {
	int64_t stored_ms; /* the latest of the earlier times, as it was stored */
	int64_t moved_ms; /* that time, as it is now in the record */
	int64_t start_ms; /* when this process started, according to the present clock */
};

/*
 * Add step_ms to the times of this process. The earlier times were not read from the clock that has
 * been set, so they return to their stored values, as far as they stay before origin->start_ms.
 */
void job_record_follow_step(struct job_record *r, struct job_record_origin *origin,
			    int64_t step_ms);

#endif
