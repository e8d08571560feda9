/*
 * Runs the event loop until one transaction has ended, for verbs that handle a single transaction.
 */
#ifndef TPC_COORD_VERBS_WAIT_H
#define TPC_COORD_VERBS_WAIT_H

#include "bin/tpc-coord/transaction/session.h"

struct wait_context {
	struct loop *loop;
	struct session *session; /* its restored transactions get time to finish their calls */
	struct transaction *transaction;
	bool may_abort; /* a signal aborts the transaction if it is undecided */
	uint64_t timeout_ms; /* excludes the grace period; see wait_for_transaction */
	bool is_interrupted; /* set when a signal arrives */
	bool has_aborted; /* set if the transaction can no longer commit after that signal */
	/* private */
	bool is_finishing, is_catching_signals;
	struct loop_timer *end, *progress;
};

/*
 * Check whether the wait is over. Call this from the on_change callback of every transaction. It
 * does nothing unless wait_for_transaction is running.
 */
void wait_notify(struct wait_context *w);

/*
 * Keep termination signals for wait_for_transaction from now on, so that one that arrives while the
 * transaction is being created does not kill the process. Only w->loop must be set.
 */
void wait_catch_signals(struct wait_context *w);

/*
 * Run the loop until the transaction has ended and the session is not busy (session_is_busy), or
 * until timeout_ms has passed. The result is not printed. Unfinished work is left to recovery.
 *
 * The first of these events replaces the timeout with a grace period of 2 seconds:
 * - the transaction has ended, and restored transactions are busy, but no longer await listings;
 * - the timeout expires while the transaction is undecided, or its rollbacks are unfinished;
 * - a termination signal arrives.
 *
 * The signal also aborts an undecided transaction if may_abort is set. A second signal ends the
 * grace period.
 */
void wait_for_transaction(struct wait_context *w);

#endif
