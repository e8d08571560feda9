/*
 * Remembers the output of each job's latest runs, for the status page. The record that the monitors
 * share has only the output of a job's last run.
 */
#ifndef HBMON_JOB_JOB_OUTPUTS_H
#define HBMON_JOB_JOB_OUTPUTS_H

#include "core/detect/job_record.h"
#include "bin/hbmon/journal/journal.h"

constexpr size_t JOB_OUTPUTS_ESCAPED_BYTES = 4 * JOB_RECORD_OUTPUT_BYTES; /* a byte becomes \xNN */

struct job_outputs;

/*
 * Write the output of a run to text, as events and the page have it. Control characters are
 * escaped, because logs, pipes and hooks all lead to terminals, but a carriage return ends a line.
 */
struct span job_outputs_escape(struct span output, char text[static JOB_OUTPUTS_ESCAPED_BYTES]);

/* Create an empty table, which journal_open fills. journal may be NULL. */
struct job_outputs *job_outputs_new(struct journal *journal);

void job_outputs_free(struct job_outputs *o);

/* Add the escaped output of a job's run, which may be empty, unless it is known. It is copied. */
void job_outputs_add(struct job_outputs *o, struct span job, uint64_t run, struct span text);

/* Return a run's escaped output, valid until the next change. Its data is NULL if unknown. */
struct span job_outputs_find(const struct job_outputs *o, struct span job, uint64_t run);

/* Forget the jobs for which is_wanted returns false. */
void job_outputs_retain(struct job_outputs *o, bool (*is_wanted)(void *arg, struct span job),
			void *arg);

/* Store in the journal what has been added since the last time. Call this before a shutdown. */
void job_outputs_save(struct job_outputs *o);

#endif
