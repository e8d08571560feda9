/*
 * Validates and generates transaction names (GIDs).
 */
#ifndef COORDINATOR_TRANSACTION_GID_H
#define COORDINATOR_TRANSACTION_GID_H

#include <stdbool.h>

#include "base/exit.h"
#include "core/txn/branch_id.h"

/*
 * Return whether gid is a valid name: 1 to BRANCH_GID_BYTES letters, digits or ".-_:". If it is
 * not, log an error.
 */
bool gid_validate(const char *gid);

/*
 * Copy `given` to gid, or generate a name of 16 random hexadecimal digits if it is NULL. Return
 * EXIT_YES, or log an error and return EXIT_USAGE if the name is invalid.
 */
enum exit_code gid_choose(const char *given, char gid[static BRANCH_GID_BYTES + 1]);

#endif
