/*
 * Prints the result line of a transaction (name, outcome and pending participants), and maps the
 * outcome to an exit status:
 * - committed: EXIT_YES, even if participants are pending;
 * - aborted: EXIT_NO, EXIT_RETRY if it is retryable, or EXIT_DEADLINE if the deadline caused it;
 * - a dry run that has passed: EXIT_YES;
 * - heuristic (mixed): EXIT_MIXED;
 * - in doubt or unknown: EXIT_UNKNOWN.
 *
 * The reason for a failure is logged.
 */
#ifndef TPC_COORD_REPORT_H
#define TPC_COORD_REPORT_H

#include "base/arena.h"
#include "base/exit.h"
#include "coordinator/transaction/transaction.h"
#include "core/txn/request.h"
#include "os/out.h"

/* Print the result of a transaction of this process, and return its exit status. */
enum exit_code report_transaction(const struct transaction *t, bool is_json, struct out *out);

/*
 * Return code. If it is EXIT_YES (committed), first finish the output and reduce a write error to a
 * warning, because a failure status would prompt the user to repeat the transaction.
 */
enum exit_code report_end(enum exit_code code, struct out *out);

/*
 * Like report_transaction, for a transaction in a log. If it is unfinished, every participant that
 * may not have received the decision is listed as pending.
 */
enum exit_code report_logged(const struct txn_entry *t, bool is_json, struct out *out);

/* Fill in a reply for a client. Its strings point into t and `texts`. */
void report_collect(const struct transaction *t, struct txn_reply *reply, struct arena *texts);

/* Fill in a reply from a log entry. Its strings point into `names`. */
void report_collect_logged(const struct txn_entry *t, struct txn_reply *reply, struct buf *names);

/* Return the exit status for the outcome in a reply. */
enum exit_code report_status(const struct txn_reply *reply);

/* Return whether report_status gives this status to an aborted transaction. */
bool report_is_abort(enum exit_code code);

/* Log the outcome in a reply together with its reason. */
void report_reason(struct span gid, const struct txn_reply *reply);

/* Print the result line of a reply, without any explanation on standard error. */
void report_line(struct span gid, const struct txn_reply *reply, bool is_json, struct out *out);

/* Print the result in a reply, and return its exit status. */
enum exit_code report_reply(struct span gid, const struct txn_reply *reply, bool is_json,
			    struct out *out);

#endif
