/*
 * Lets an operator remove a participant that is permanently lost from the decision logs.
 *
 * Recovery queries every participant that was ever used, because a participant may hold prepared
 * transactions that are in no log. Once a participant is removed ("retired"), recovery no longer
 * tries to reach it.
 */
#ifndef TPC_COORD_RECOVERY_RETIRE_PARTICIPANT_H
#define TPC_COORD_RECOVERY_RETIRE_PARTICIPANT_H

#include <stdint.h>

#include "base/exit.h"

/*
 * Remove the participant with this address from all logs in dir (NULL selects the default
 * directory).
 *
 * This first waits up to timeout_ms for the participants to list their branches. A participant that
 * does not answer is assumed to have none. After a failure, some logs may already have been
 * changed.
 *
 * Return EXIT_YES, or log the reason and return:
 * - EXIT_NO if it has prepared branches, or an unfinished transaction may need it;
 * - EXIT_RETRY if one of its logs is in use;
 * - EXIT_MALFORMED if a log is unreadable;
 * - EXIT_NO_INPUT if no log contains it;
 * - another status if dir cannot be read, or a log cannot be opened for writing or written.
 */
enum exit_code retire_participant(const char *dir, const char *address, uint64_t timeout_ms);

#endif
