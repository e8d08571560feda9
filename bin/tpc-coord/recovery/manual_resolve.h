/*
 * Lets an operator commit, roll back or forget a single branch (one participant's part of a
 * transaction) directly at its participant, for example if the decision log is lost. No log is read
 * or written.
 */
#ifndef TPC_COORD_RECOVERY_MANUAL_RESOLVE_H
#define TPC_COORD_RECOVERY_MANUAL_RESOLVE_H

#include <stdint.h>

#include "base/exit.h"
#include "core/txn/txn.h"

/*
 * Send TXN_COMMIT, TXN_ROLLBACK or TXN_FORGET for the branch `id` to the participant at `address`
 * (such as "pg:host=db1"), and block for up to timeout_ms. Return EXIT_YES on success,
 * EXIT_NO_INPUT if there was no such branch to commit or roll back, EXIT_USAGE if the ID is
 * invalid, and EXIT_UNKNOWN otherwise, even for an invalid address. Errors are logged.
 */
enum exit_code manual_resolve_branch(const char *address, const char *id, enum txn_verb verb,
				     uint64_t timeout_ms);

#endif
