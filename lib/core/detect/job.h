/*
 * A job that runs now and then: has it run in time, and how did it end? Pure: times are the
 * caller's, in milliseconds.
 *
 * It is up after a run that ended with status 0, and down after another one, or when none has
 * begun by the time at which it was due, with some grace.
 */
#ifndef CORE_DETECT_JOB_H
#define CORE_DETECT_JOB_H

#include "base/buf.h"
#include "core/detect/peer.h"

enum {
	JOB_FAILURES = 16 /* failed runs that are remembered, to recognize repeated reports */
};

struct job_state {
	enum peer_state state, previous; /* PEER_UNKNOWN, PEER_UP or PEER_DOWN */
	enum peer_cause cause;
	uint8_t status; /* of the last run that has ended */
	uint64_t changes;
	uint64_t run; /* the last one that has begun; later ones have higher numbers */
	uint64_t ended; /* the last one whose end is known */
	uint64_t failed[JOB_FAILURES]; /* private: the latest runs that failed, unordered; or 0 */
	uint64_t began_ms; /* private: when that run began; 0: not known */
	uint64_t due_ms; /* the next run must have begun by then; UINT64_MAX: it is late already */
};

/* A report may come late, and more than once. */
struct job_run {
	uint64_t run; /* higher than those before, unless the clock of its host was set back */
	uint64_t began_ms;
	uint64_t every_ms, grace_ms;
};

/*
 * Each function returns whether there is a change to report.
 *
 * Runs may overlap and end in any order. job_end reports each failure once, even if a later run has
 * already succeeded, unless JOB_FAILURES later runs have failed. The success of a run is ignored if
 * a later run has already ended.
 */
bool job_begin(struct job_state *j, const struct job_run *r);
bool job_end(struct job_state *j, const struct job_run *r, uint8_t status);
bool job_tick(struct job_state *j, uint64_t now_ms);

/*
 * A job as a line of a file, without the newline, and back. The line has the time of another clock:
 * `ahead_ms` is how much that is ahead of the caller's.
 */
void job_write(const struct job_state *j, struct span name, uint64_t ahead_ms, struct buf *out);
bool job_read(struct job_state *j, struct span *name, uint64_t ahead_ms, struct span line);

#endif
