/*
 * Logs advice for the operator when a member cannot start or is degraded. Where possible, the log
 * line includes a command that fixes the problem.
 */
#ifndef PAXOSD_MEMBER_HINTS_H
#define PAXOSD_MEMBER_HINTS_H

#include "daemon/log.h"
#include "bin/paxosd/member/data_setup.h"

/* Log how to remedy a start-up error, given as a negative errno, if a remedy is known. */
void hints_start_failed(int error, const struct data_setup *setup, const struct settings *settings,
			const struct daemon_log *log);

/* Log how to replace this member, whose data is lost, so that it recovers from the others. */
void hints_replace_member(const struct cluster_members *members, const struct settings *settings,
			  const struct daemon_log *log);

/* Log which members have yet to confirm that this member is new, if it is still waiting. */
void hints_waiting_for_peers(const struct newcomer *newcomer, const struct daemon_log *log);

/*
 * Log that clients cannot be accepted. Matches http_server_config.on_warning; arg points to a
 * pointer to the struct daemon_log.
 */
void hints_accept_failed(void *arg, int error);

/* Log the number of damaged log records found at startup, unless it is 0. */
void hints_corrupt_records(uint64_t records, const struct daemon_log *log);

/* Log that the store has become full or writable again. *was_full holds the last logged state. */
void hints_store_full(bool *was_full, bool is_full, const struct daemon_log *log);

/* Log that the disk has stalled or recovered. *was_stalled holds the last logged state. */
void hints_disk_stalled(bool *was_stalled, bool is_stalled, const struct daemon_log *log);

/* Log the remedy, if one is known, for the reason that net/peer gives for a missing link. */
void hints_no_link(const char *why, const struct daemon_log *log);

#endif
