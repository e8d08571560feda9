/*
 * Retires a participant that is permanently lost. Until then, recovery queries every participant
 * that was ever used, because it may have prepared branches that are in no log.
 */
#ifndef COORDINATOR_RECOVERY_RETIRE_PARTICIPANT_H
#define COORDINATOR_RECOVERY_RETIRE_PARTICIPANT_H

#include <stdint.h>

#include "base/exit.h"

/*
 * Remove the participant with this address from all logs in dir. Return EXIT_YES, or log the reason
 * and return:
 * - EXIT_NO if it has prepared branches, or an unfinished transaction may need it;
 * - EXIT_RETRY if one of its logs is in use;
 * - EXIT_NO_INPUT if no log contains it;
 * - another status if a log cannot be read or written.
 */
enum exit_code retire_participant(const char *dir, const char *address, uint64_t timeout_ms);

#endif
