/*
 * What a person can do when a member does not start, or does less than it should: for that moment a
 * command is worth more than a reason.
 */
#ifndef PAXOSD_ADVICE_H
#define PAXOSD_ADVICE_H

#include "base/exit.h"
#include "daemon/log.h"
#include "data_setup.h"

/* Writes what there is to do about an error of the start; gives back the status that says it. */
enum exit_code advice_give(int error, const struct data_folder *home, const struct plan *plan,
			   const struct daemon_log *journal);

/* To a member whose data is lost, while the others have it all: how it gets it from them. */
void advice_replace(const struct cluster_members *members, const struct plan *plan,
		    const struct daemon_log *journal);

/* To a member that waits for others: who they are, and why. */
void advice_newcomer(const struct newcomer *newcomer, const struct daemon_log *journal);

/* For http_server: clients cannot be taken; arg points to a pointer to the journal. */
void advice_shortage(void *arg, int error);

/* Of a member that starts with so many damaged records in its log. */
void advice_damage(uint64_t records, const struct daemon_log *journal);

/* When the store has become full, or has room again; *was_full is what was told last. */
void advice_room(bool *was_full, bool is_full, const struct daemon_log *journal);

#endif
