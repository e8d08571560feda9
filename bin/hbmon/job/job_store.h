/*
 * Stores the recent runs of each periodic job in the state that the monitors share. Each monitor
 * writes its own record of a job (core/detect/job_record.h), and reads the records of all monitors.
 *
 * The spans that these functions return are valid until the next write to the shared state.
 */
#ifndef HBMON_JOB_JOB_STORE_H
#define HBMON_JOB_JOB_STORE_H

#include "core/detect/job_record.h"
#include "bin/hbmon/cluster/shared_state.h"

enum {
	JOB_STORE_SKEW_MS = 60000 /* a record that is further in the future has wrong times */
};

/* A job, and what determines which of its runs still matter. */
struct job_store_query {
	struct span name;
	const struct job_rule *rule; /* NULL if the job is not declared */
	uint64_t now_ms;
};

/* Read this monitor's record of a job. It is empty if there is none. */
void job_store_read_own(const struct shared_state *s, struct span name, struct job_record *out);

/*
 * Copy what former monitors have recorded about a job into this monitor's record. If the view is
 * settled, also evict their records. Return whether this monitor's record has changed.
 *
 * This monitor's first record also continues the declaration of the former monitor that wrote last.
 * *is_first is false initially. It is true between the calls while that declaration may still
 * arrive, because the first record was written before the view had settled.
 *
 * Before the view has settled, call this only if the record must be written anyway.
 */
bool job_store_inherit(struct shared_state *s, const struct job_store_query *q, bool *is_first);

/* Trim and replace this monitor's record. Return a position for shared_state_is_durable. */
uint64_t job_store_write_own(struct shared_state *s, const struct job_store_query *q,
			     struct job_record *r);

/*
 * Record that a declaration begins at q->now_ms, if any record shows that the job was removed or
 * had another schedule. For 366 days, this renewal overrules the earlier time of a monitor that has
 * missed that change. Call this only if a quorum is live and no live monitor has the declaration.
 */
void job_store_renew(struct shared_state *s, const struct job_store_query *q, uint64_t declaration);

/*
 * Merge the records of all monitors into all, which must be empty except for its declaration.
 * The result has every run that some monitor retains, until job_record_finish trims it.
 * Records with wrong times are skipped, because their runs would hide all others until then.
 * Return the name of a monitor that wrote such a record, or NULL.
 */
const char *job_store_read_all(const struct shared_state *s, const struct job_store_query *q,
			       struct job_record *all);

/* Return the output of a run, or a span whose data is NULL if no monitor has it. */
struct span job_store_output(const struct shared_state *s, struct span name, uint64_t run);

/* Return the host of a run, or an empty span if no monitor knows it. */
struct span job_store_host(const struct shared_state *s, struct span name, uint64_t run);

#endif
