/*
 * What a person can do when a member does not start, or does less than it should: for that moment a
 * command is worth more than a reason.
 */
#ifndef PAXOSD_HINTS_H
#define PAXOSD_HINTS_H

#include "daemon/log.h"
#include "data_setup.h"

/* Log how to remedy a start-up error, given as a negative errno, if a remedy is known. */
void hints_start_failed(int error, const struct data_setup *setup, const struct settings *settings,
			const struct daemon_log *log);

/* To a member whose data is lost, while the others have it all: how it gets it from them. */
void hints_replace_member(const struct cluster_members *members, const struct settings *settings,
			  const struct daemon_log *log);

/* To a member that waits for others: who they are, and why. */
void hints_waiting_for_peers(const struct newcomer *newcomer, const struct daemon_log *log);

/* For http_server: clients cannot be taken; arg points to a pointer to the journal. */
void hints_accept_failed(void *arg, int error);

/* Of a member that starts with so many damaged records in its log. */
void hints_corrupt_records(uint64_t records, const struct daemon_log *log);

/* When the store has become full, or has room again; *was_full is what was told last. */
void hints_store_full(bool *was_full, bool is_full, const struct daemon_log *log);

#endif
