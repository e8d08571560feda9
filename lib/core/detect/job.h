/*
 * The state machine of a periodic job (a dead man's switch). The caller supplies all times, in
 * milliseconds.
 *
 * A job is up after a run that exits with status 0. It is down after a failed run, if no run has
 * started by its due time plus a grace period, or if a run starts before the end of the previous
 * one was reported.
 */
#ifndef CORE_DETECT_JOB_H
#define CORE_DETECT_JOB_H

#include "base/buf.h"
#include "core/detect/peer.h"

enum {
	JOB_FAILURES = 16 /* failed runs that are remembered, to recognize repeated reports */
};

/* The initial state is all zero, except that due_ms is UINT64_MAX. */
struct job_state {
	enum peer_state state, previous; /* PEER_UNKNOWN, PEER_UP or PEER_DOWN */
	enum peer_cause cause;
	uint8_t status; /* exit status of the last run that was applied */
	uint64_t changes; /* number of changes reported */
	uint64_t run; /* ID of the latest run that has started */
	uint64_t ended; /* ID of the latest run that is known to have ended */
	uint64_t failed[JOB_FAILURES]; /* private: the latest runs that failed, unordered; or 0 */
	uint64_t began_ms; /* private: start time of the latest run, or 0 if unknown */
	uint64_t due_ms; /* deadline for the next start; UINT64_MAX once it is missed */
};

/* The report of a run. Reports may be delayed or duplicated. */
struct job_run {
	uint64_t run; /* increasing ID, unless the clock of the job's host was set back */
	uint64_t began_ms;
	uint64_t every_ms, grace_ms; /* the period between starts, and the allowed lateness */
};

/*
 * Apply the start of a run, the end of a run, or the passage of time. Each function returns whether
 * there is a change to report.
 *
 * Runs may overlap and end in any order. job_end reports each failure once, even if a later run has
 * already succeeded, unless JOB_FAILURES later runs have failed. The success of a run is ignored if
 * a later run has already ended.
 */
bool job_begin(struct job_state *j, const struct job_run *r);
bool job_end(struct job_state *j, const struct job_run *r, uint8_t status);
bool job_tick(struct job_state *j, uint64_t now_ms);

/*
 * Append the job to out as one line, without the newline. ahead_ms is added to each time, to
 * convert it from the caller's clock to the clock used in the file.
 */
void job_write(const struct job_state *j, struct span name, uint64_t ahead_ms, struct buf *out);

/* Parse a line from job_write; *name points into it. Return false if it is malformed. */
bool job_read(struct job_state *j, struct span *name, uint64_t ahead_ms, struct span line);

#endif
