/*
 * Lists the branches of a transaction that need attention, for messages and replies. In each
 * function, `branches` has one element for each branch of t.
 */
#ifndef COORDINATOR_TRANSACTION_BRANCH_SUMMARY_H
#define COORDINATOR_TRANSACTION_BRANCH_SUMMARY_H

#include "coordinator/transaction/branch.h"

/* Append the latest failure of each branch that is pending or has a heuristic outcome. */
void branch_summary_failures(const struct txn *t, const struct branch *branches, struct buf *text);

/* Append the comma-separated names of the branches that have not applied the decision. */
void branch_summary_pending(const struct txn *t, const struct branch *branches, struct buf *names);

/* Append the comma-separated names of the branches with a heuristic outcome. */
void branch_summary_mixed(const struct txn *t, const struct branch *branches, struct buf *names);

#endif
