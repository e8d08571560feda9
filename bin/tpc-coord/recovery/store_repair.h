/*
 * Lets an operator on any host repair the transactions that are recorded in a store, with
 * `tpc-coord resolve --store` and `tpc-coord forget --store`.
 *
 * Each function blocks, and returns EXIT_YES on success. Otherwise, it describes the error in the
 * `err` field of its store_view. It then returns EXIT_NO if the state of the transaction does not
 * allow the change, or another exit status if the store has failed.
 */
#ifndef TPC_COORD_RECOVERY_STORE_REPAIR_H
#define TPC_COORD_RECOVERY_STORE_REPAIR_H

#include "bin/tpc-coord/recovery/store_view.h"

/*
 * Make sure that the store has the requested decision, and update *t. If the transaction was
 * undecided, `reason` is recorded. No participant is contacted.
 *
 * An undecided transaction is not committed, even if all its branches are prepared: its coordinator
 * may have timed out and reported an abort, which it does without asking the store. The exception
 * is a pending loss, when the operator restores a commit that the store has lost.
 */
enum exit_code store_repair_decide(struct store_view *v, struct stored_transaction *t,
				   bool is_commit, const char *reason);

/*
 * Check that finishing this one branch by hand would not contradict the store. A branch that is
 * unknown to the store, but too recent to have expired, is refused as that of another store.
 */
enum exit_code store_repair_check_branch(struct store_view *v, const char *id, bool is_commit);

/*
 * Discard a heuristic outcome. With allows_unfinished, also end a decided transaction whose
 * participants are pending.
 */
enum exit_code store_repair_forget(struct store_view *v, const struct stored_transaction *t,
				   bool allows_unfinished);

/*
 * Remove a participant from those that recovery queries, unless a pending transaction has it.
 * Return EXIT_NO_INPUT if the store does not know the address.
 */
enum exit_code store_repair_retire(struct store_view *v, const char *address);

#endif
