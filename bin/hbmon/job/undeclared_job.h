/*
 * Remembers the failure of a job that has no section in hbmon.conf, in the state that the monitors
 * share. Such a job has no schedule, so only its last exit status matters: a failed run makes it a
 * subject, and the next success removes that subject.
 */
#ifndef HBMON_JOB_UNDECLARED_JOB_H
#define HBMON_JOB_UNDECLARED_JOB_H

#include "core/detect/job.h"
#include "bin/hbmon/cluster/shared_state.h"

/* The keys of the entries, under the topic SHARED_OPERATOR, are this prefix and the job's name. */
#define UNDECLARED_JOB_PREFIX SPAN_LITERAL("u")

/* The last run that is known. Its ID is 0 if there is none, or if its failure was dismissed. */
struct undeclared_job {
	struct job_run run;
	struct span output; /* valid until the next write to the shared state */
};

/* Return what all monitors know about the job. */
struct undeclared_job undeclared_job_read(const struct shared_state *s, struct span name);

/*
 * Record a run that has ended. Return a position for shared_state_is_durable, or 0 if the run is
 * not stored: it is older than the known one, it ends no failure, or there is no room.
 */
uint64_t undeclared_job_add_run(struct shared_state *s, struct span name, const struct job_run *run,
				struct span output);

/* End the job's failure, if it has one, without a successful run. */
void undeclared_job_dismiss(struct shared_state *s, struct span name);

#endif
