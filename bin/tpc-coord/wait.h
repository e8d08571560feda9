/*
 * Runs the event loop until one transaction has ended, for verbs that handle a single transaction.
 */
#ifndef TPC_COORD_WAIT_H
#define TPC_COORD_WAIT_H

#include "coordinator/transaction/session.h"
#include "os/out.h"

struct wait_context {
	struct loop *loop;
	struct session *session; /* its restored transactions get time to finish their calls */
	struct transaction *transaction;
	bool may_abort; /* a signal aborts the transaction if it is undecided */
	uint64_t timeout_ms; /* maximum wait; 2 s more if the transaction is undecided or aborted */
	bool is_json;
	/* private */
	bool is_finishing;
	struct loop_timer *end, *progress;
};

/*
 * Check whether the wait is over. Call this from the on_change callback of every transaction. It
 * does nothing unless wait_for_transaction is running.
 */
void wait_notify(struct wait_context *w);

/*
 * Run the loop until the transaction has ended or the time is up, without reporting it. SIGINT,
 * SIGTERM and SIGHUP also end the wait, unless they abort the transaction (may_abort). After an
 * abort, rollbacks get at most 2 seconds; the rest is left to recovery.
 */
void wait_for_transaction(struct wait_context *w);

/* Wait for the transaction, print its result, and return the exit status (report.h). */
enum exit_code wait_and_report(struct wait_context *w, struct out *out);

#endif
