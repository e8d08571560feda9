/*
 * Resolves the transactions that a crashed coordinator left in doubt. A transaction with a recorded
 * commit decision is committed; one without a decision is rolled back (presumed abort).
 *
 * One run of recovery, called a pass, combines the four kinds of recovery below. A branch is one
 * participant's part of a transaction.
 *
 *	transaction_restore	unfinished transactions of each log that is not in use
 *	orphan_sweep		prepared branches that belong to no unfinished transaction, and
 *				commits that were lost when a standby was promoted
 *	host_takeover		with a store: transactions of other hosts, after their timeout
 *	store_orphan_sweep	with a store: branches that reappeared after their transaction ended
 */
#ifndef TPC_COORD_RECOVERY_RESOLVE_IN_DOUBT_H
#define TPC_COORD_RECOVERY_RESOLVE_IN_DOUBT_H

#include "base/exit.h"
#include "bin/tpc-coord/log/log_directory.h"
#include "bin/tpc-coord/recovery/backlog.h"
#include "bin/tpc-coord/transaction/transaction.h"

struct resolve_in_doubt_options {
	const struct log_directory *directory;
	const char *store; /* URL of the store that holds decisions, or NULL */
	/* If set, finish only this transaction of the store, overdue or not, and open no log. */
	const char *only_id;
	struct tls_options tls; /* for that store, and for those that the logs name */
	uint64_t timeout_ms; /* of each call to a participant */
	bool is_unattended; /* as in struct commit_audit_options */
	int stop_fd; /* interrupts the pass when it is readable; -1: SIGINT and SIGTERM do */
	/*
	 * Required. Called at the end for each transaction that the pass tried to recover. The pass
	 * combines the results with exit_worse.
	 */
	enum exit_code (*report)(void *arg, const struct transaction *t);
	/* Required. Likewise, for each finished transaction that has turned out to be mixed. */
	enum exit_code (*report_lost)(void *arg, const struct txn_entry *t);
	void *arg;
};

/* Carried from one pass to the next. It starts as zero. */
struct resolve_in_doubt_state {
	bool is_swept; /* no sweep of an opened log failed, so the next pass may skip idle logs */
	bool is_interrupted; /* the pass was stopped early; see stop_fd */
	/*
	 * The overdue transactions in the store that the pass took over but did not finish, and the
	 * heuristic outcomes that were in the store when it began.
	 */
	struct backlog taken_over;
	size_t not_due; /* see host_takeover_not_due_count */
	uint64_t last_due_ms;
};

/*
 * Run one pass on a new event loop, and block until every participant has been tried or the pass is
 * interrupted. Logs that another process is using are skipped without an error. Return
 * EXIT_YES, EXIT_RETRY if work remains for another pass, EXIT_MALFORMED if an operator is needed,
 * or the worst status from opening a log, from an audit or from a report. Reasons are logged.
 *
 * An interruption waits for a store request or a listing in progress, which takes up to 5 seconds.
 */
enum exit_code resolve_in_doubt(const struct resolve_in_doubt_options *options,
				struct resolve_in_doubt_state *state);

#endif
