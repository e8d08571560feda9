/*
 * Resends the spooled reports of `hbmon run` from a detached process, after the job has ended.
 */
#ifndef HBMON_SENDER_JOB_RETRY_H
#define HBMON_SENDER_JOB_RETRY_H

#include "bin/hbmon/sender/job_spool.h"

/*
 * Fork a process that resends the reports for up to for_ms, or until a later run has taken over. If
 * no process can be started, the next run still sends them.
 */
void job_retry_start(struct local_sender *sender, const struct job_spool *spool, uint64_t for_ms);

#endif
