/*
 * Prints the result line of a transaction: its name, its outcome, and the participants that have
 * not applied the outcome yet ("pending"). It also maps the outcome to an exit status:
 *
 * - committed: EXIT_YES, or EXIT_UNKNOWN if participants are pending;
 * - aborted: EXIT_NO, EXIT_RETRY if it is retryable, or EXIT_DEADLINE if the deadline caused it;
 * - a dry run that has passed: EXIT_YES, or EXIT_RETRY if participants are pending;
 * - mixed, because a participant ended contrary to the decision (a heuristic outcome): EXIT_MIXED;
 * - in doubt or unknown: EXIT_UNKNOWN, or EXIT_MIXED if recovery cannot find out either, because
 *   the decision has expired from the store.
 *
 * The reason for a failure is logged.
 */
#ifndef TPC_COORD_VERBS_REPORT_H
#define TPC_COORD_VERBS_REPORT_H

#include "base/exit.h"
#include "base/shell_quote.h"
#include "os/out.h"
#include "bin/tpc-coord/transaction/reply.h"
#include "bin/tpc-coord/transaction/transaction.h"

/* Print the result of a transaction of this process, and return its exit status. */
enum exit_code report_transaction(const struct transaction *t, bool is_json, struct out *out);

/* Like report_transaction, but for recovery itself, so the hints are about a permanent loss. */
enum exit_code report_recovered(const struct transaction *t, bool is_json, struct out *out);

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

/* Like report_logged, for an undecided transaction whose decision has expired from its store. */
enum exit_code report_expired(const struct txn_entry *t, bool is_json, struct out *out);

/* Log that an operator must decide a transaction, because its log is a copy. */
void report_copied_log(const char *gid);

/* Return the exit status for the outcome in a reply. */
enum exit_code report_status(const struct txn_reply *reply);

/*
 * Return the exit status of a verb that asked for this decision. The opposite outcome is logged and
 * gives EXIT_NO. A requested abort gives EXIT_YES, or EXIT_RETRY if participants are pending.
 */
enum exit_code report_decision_status(struct span gid, const struct txn_reply *reply,
				      bool is_commit);

enum {
	REPORT_SOURCE_BYTES = 3 * HINT_WORD_BYTES + 32 /* two parts of a path, and a URL */
};

/*
 * Return " --log LOG --store STORE" for a command in a hint, in a form that works in any directory.
 * An option whose value is NULL is left out. The text lasts until the end of the block.
 */
#define REPORT_SOURCE(log, store) report_format_source((char[REPORT_SOURCE_BYTES]){ 0 }, log, store)
const char *report_format_source(char text[static REPORT_SOURCE_BYTES], const char *log,
				 const char *store);

/* Set the --log and --store that hints name. Either may be NULL, and neither is copied. */
void report_set_source(const char *log, const char *store);

/* Log the outcome in a reply together with its reason. */
void report_reason(struct span gid, const struct txn_reply *reply);

/* Print the result in a reply, and return its exit status. */
enum exit_code report_reply(struct span gid, const struct txn_reply *reply, bool is_json,
			    struct out *out);

#endif
