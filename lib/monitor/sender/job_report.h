/*
 * Delivers job reports to a monitor over TCP, one at a time. A report stays queued until the
 * monitor acknowledges it.
 */
#ifndef MONITOR_SENDER_JOB_REPORT_H
#define MONITOR_SENDER_JOB_REPORT_H

#include "base/buf.h"
#include "monitor/sender/target.h"

struct job_reporter;

/*
 * Create a reporter for the monitor at text, which is HOST:PORT. sender and text must outlive it.
 * on_idle is called when all reports have been delivered, or delivery has failed.
 */
struct job_reporter *job_reporter_new(struct local_sender *sender, struct span text,
				      loop_fn *on_idle, void *arg);

/* Free the reporter, which may be NULL. The loop must have no background work. */
void job_reporter_free(struct job_reporter *d);

/*
 * Return the buffer of unacknowledged reports: consecutive unsigned frames, whose sent_us is a Unix
 * time. The caller may modify it while the reporter is idle.
 */
struct buf *job_reporter_reports(struct job_reporter *d);

/*
 * Queue the saved reports of earlier runs. Stop at a report that is malformed, belongs to another
 * job or does not fit, and return the number of bytes that were not queued.
 */
size_t job_reporter_load(struct job_reporter *d, struct span reports);

/*
 * Start delivery, unless it is in progress or nothing is queued. on_idle is called later. A failed
 * delivery is not retried. Delivery has no overall timeout, so the caller must set its own.
 */
void job_reporter_begin(struct job_reporter *d);

/* Return whether no delivery is in progress. */
bool job_reporter_is_idle(const struct job_reporter *d);

/*
 * Return the last delivery's most recent error message, or "". To tell whether delivery succeeded,
 * check that job_reporter_reports is empty: an invalid response leaves no message, and a message
 * remains even if another address worked.
 */
const char *job_reporter_reason(const struct job_reporter *d);

#endif
