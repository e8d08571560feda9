/*
 * Writes a one-line explanation when a periodic job has missed a run, hangs, or has disappeared
 * during a run. Such a failure comes with no output from the job, so the explanation fills the
 * output field of the event.
 */
#ifndef HBMON_JOB_JOB_EXPLANATION_H
#define HBMON_JOB_JOB_EXPLANATION_H

#include "base/buf.h"
#include "core/detect/job_record.h"

struct job_explanation {
	const struct job_result *result; /* for PEER_MISSED, its id is the due time */
	const struct job_record *record; /* merged */
	const struct job_rule *rule;
	const char *schedule; /* as declared */
	struct span host; /* of the run; empty if unknown */
};

/*
 * Append one line without a newline if the job is missed, hung or gone, and otherwise nothing.
 * Times are in the zone of the schedule, or in UTC if there is none.
 */
void job_explanation_write(const struct job_explanation *explanation, struct buf *out);

#endif
