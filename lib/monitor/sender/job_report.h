/*
 * Takes reports of a job to the monitor, one after the other; each stays until the monitor has it.
 */
#ifndef MONITOR_SENDER_JOB_REPORT_H
#define MONITOR_SENDER_JOB_REPORT_H

#include "base/buf.h"
#include "monitor/sender/target.h"

struct job_reporter;

/* The sender and the text, HOST:PORT, stay the caller's. on_idle: all are there, or it failed. */
struct job_reporter *job_reporter_new(struct local_sender *sender, struct span text,
				      loop_fn *on_idle, void *arg);

/* Not while the loop has background work. NULL is fine. */
void job_reporter_free(struct job_reporter *d);

/*
 * The reports that the monitor does not have, one behind the other, unsigned; their `sent_us` is a
 * point since 1970. To be changed while it is idle.
 */
struct buf *job_reporter_reports(struct job_reporter *d);

/* Adds what was kept of earlier runs. Returns how many bytes are no reports, or too many. */
size_t job_reporter_load(struct job_reporter *d, struct span reports);

/* Begins, where there is something and it is idle. on_idle is called later. */
void job_reporter_begin(struct job_reporter *d);

bool job_reporter_is_idle(const struct job_reporter *d);

/* Why there are reports left; "" where nothing failed. */
const char *job_reporter_reason(const struct job_reporter *d);

#endif
