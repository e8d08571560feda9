/*
 * Validates and generates the names of transactions, which are also called global transaction
 * identifiers (GIDs).
 */
#ifndef TPC_COORD_TRANSACTION_GID_H
#define TPC_COORD_TRANSACTION_GID_H

#include "base/exit.h"
#include "core/txn/branch_id.h"

/*
 * Return whether gid is a valid name: 1 to BRANCH_GID_BYTES letters, digits or ".-_:". If it is
 * not, log an error.
 */
bool gid_validate(const char *gid);

/*
 * Copy `given` to gid, or generate a name of 16 random hexadecimal digits if it is NULL. Return
 * EXIT_YES, or log an error and return EXIT_USAGE if the name is invalid or reserved.
 */
enum exit_code gid_choose(const char *given, char gid[static BRANCH_GID_BYTES + 1]);

/*
 * Generate a random name that starts with "dry-run.". The name is part of each branch ID, so a
 * branch of a dry run can be recognized even without its log.
 */
void gid_choose_dry_run(char gid[static BRANCH_GID_BYTES + 1]);

/* Return whether this is the name of a dry run. */
bool gid_is_dry_run(struct span gid);

#endif
