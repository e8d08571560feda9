/*
 * Resolves prepared branches that reappear, after a failover or a restore, when their transaction
 * has already ended in a store. It is the counterpart of orphan_sweep.h for decisions in a store.
 */
#ifndef COORDINATOR_RECOVERY_STORE_ORPHAN_SWEEP_H
#define COORDINATOR_RECOVERY_STORE_ORPHAN_SWEEP_H

#include <stdint.h>

#include "base/exit.h"

/*
 * Commit or roll back such branches on behalf of all hosts. Blocks, and must not be called while an
 * event loop is running. timeout_ms limits each call to a participant. Return EXIT_YES, EXIT_RETRY
 * if a branch could not be resolved, or EXIT_MALFORMED if one needs an operator. Logs the reasons.
 */
enum exit_code store_orphan_sweep(const char *url, uint64_t timeout_ms);

#endif
