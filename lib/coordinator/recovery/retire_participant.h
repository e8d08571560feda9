/*
 * Participants that are gone for ever: recovery asks all that were ever used, since they may have
 * something prepared that no log knows, until the operator says that one is not there any more.
 */
#ifndef COORDINATOR_RECOVERY_RETIRE_PARTICIPANT_H
#define COORDINATOR_RECOVERY_RETIRE_PARTICIPANT_H

#include <stdint.h>

#include "base/exit.h"

/*
 * Removes the participant at this address from all logs of a folder, or says why not: a transaction
 * may need it, or a process works with one of these logs.
 */
enum exit_code retire_participant(const char *dir, const char *address, uint64_t timeout_ms);

#endif
