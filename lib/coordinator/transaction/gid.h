/*
 * Names of transactions, as users give them and as they get them.
 */
#ifndef COORDINATOR_TRANSACTION_GID_H
#define COORDINATOR_TRANSACTION_GID_H

#include <stdbool.h>

#include "base/exit.h"
#include "core/txn/branch_id.h"

/* Whether a transaction can have this name; says so where not. */
bool gid_validate(const char *gid);

/* The name that the user has given, or a random one where that is NULL. */
enum exit_code gid_choose(const char *given, char gid[static BRANCH_GID_BYTES + 1]);

#endif
