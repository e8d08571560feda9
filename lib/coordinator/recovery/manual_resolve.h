/*
 * One branch ended at its participant, without a transaction: for an operator.
 */
#ifndef COORDINATOR_RECOVERY_MANUAL_RESOLVE_H
#define COORDINATOR_RECOVERY_MANUAL_RESOLVE_H

#include <stdint.h>

#include "base/exit.h"
#include "core/txn/txn.h"

/* verb is TXN_COMMIT, TXN_ROLLBACK or TXN_FORGET. EXIT_YES, or another code and a message. */
enum exit_code manual_resolve_branch(const char *address, const char *id, enum txn_verb verb,
				     uint64_t timeout_ms);

#endif
