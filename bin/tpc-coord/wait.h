/*
 * Waits on the event loop until a transaction has ended, and reports it: for verbs that are about
 * one transaction.
 */
#ifndef TPC_COORD_WAIT_H
#define TPC_COORD_WAIT_H

#include "coordinator/transaction/session.h"
#include "os/out.h"

struct wait_context {
	struct loop *loop;
	struct session *session; /* whose other transactions may finish what they are at */
	struct transaction *transaction;
	bool may_abort; /* a signal aborts it, where that is possible */
	uint64_t timeout_ms; /* at most so long, and a little more for an abort */
	bool is_json;
	/* private */
	bool is_finishing;
	struct loop_timer *end, *progress;
};

/* To be called by the on_change of all transactions; before wait_and_report it does nothing. */
void wait_notify(struct wait_context *w);

/* Run the loop until the transaction has ended or the time is up, without reporting it. */
void wait_for_transaction(struct wait_context *w);

/* The status says how it ended. */
enum exit_code wait_and_report(struct wait_context *w, struct out *out);

#endif
