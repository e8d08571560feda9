/*
 * Checks the plan of a transaction before the transaction begins. It finds the errors that can be
 * detected from the plan's text and parameters alone, without contacting a participant.
 */
#ifndef TPC_COORD_TRANSACTION_PLAN_CHECK_H
#define TPC_COORD_TRANSACTION_PLAN_CHECK_H

#include "core/txn/plan.h"

/*
 * Check a plan, and replace *parameters with a list in the arena that has the declared types. An
 * interactive transaction may still lack the value of a declared parameter.
 * Otherwise, warn about unused parameters. Return 0, or set err and return -EBADMSG.
 */
[[nodiscard]] int plan_check(const struct txn_plan *plan, bool is_interactive,
			     struct txn_parameters *parameters, struct arena *arena,
			     struct err *err);

/*
 * Return 0 if `store` is NULL or all participants are database servers, whose branches other hosts
 * can finish, and are listed (allow_list.h). Otherwise set err and return -EBADMSG.
 */
[[nodiscard]] int plan_check_store(const struct txn_plan *plan, const char *store, struct err *err);

#endif
