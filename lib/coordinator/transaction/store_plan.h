/*
 * Checks that other hosts can finish the transaction of a plan whose decision is in a store.
 */
#ifndef COORDINATOR_TRANSACTION_STORE_PLAN_H
#define COORDINATOR_TRANSACTION_STORE_PLAN_H

#include <stdbool.h>

#include "base/err.h"
#include "core/txn/plan.h"

/*
 * Return 0 if `store` is NULL or all participants are database servers. Otherwise set err and
 * return -EBADMSG.
 */
int store_plan_check(const struct txn_plan *plan, const char *store, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Log a warning about the first participant that is reached through a Unix socket or a loopback
 * address, and return whether there is one. This is not an error, because every host may run a
 * proxy at that address. There is no warning if `store` is NULL or is on this host too.
 *
 * The plan must have passed store_plan_check. This reads the option files of MariaDB.
 */
bool store_plan_warn_local(const struct txn_plan *plan, const char *store);

#endif
