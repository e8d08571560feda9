/*
 * Logs the progress of the two tasks that can keep a member from serving for minutes: loading its
 * data directory, and catching up with the leader. A task that ends soon logs nothing.
 */
#ifndef PAXOSD_MEMBER_PROGRESS_H
#define PAXOSD_MEMBER_PROGRESS_H

#include "daemon/log.h"
#include "replica/replica.h"

/* Call replica_open, and log every few seconds until it returns. */
[[nodiscard]] int progress_open_replica(struct replica **out, const struct replica_config *config,
					const struct daemon_log *log, struct err *err);

/*
 * Log that the member is catching up, or has caught up. Call this periodically. *next_ms is the
 * time for the next line, and is 0 initially and while the member is not behind.
 */
void progress_report_lag(uint64_t *next_ms, const struct replica_status *status, uint64_t now_ms,
			 const struct daemon_log *log);

#endif
