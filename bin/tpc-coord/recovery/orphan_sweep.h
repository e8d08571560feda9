/*
 * Finds and resolves orphans during recovery. An orphan is a prepared branch (one participant's
 * part of a transaction) that belongs to no unfinished transaction in the decision log. Orphans
 * have two causes:
 *
 * - A power failure lost the record that began the transaction.
 * - A participant was failed over or restored, and brought back a branch that had been finished.
 *
 * The log decides whether an orphan is committed, rolled back or left for an operator
 * (decision_log_verdict). Branches that other logs have created are never touched.
 *
 * If a participant turns out to be a promoted standby, the sweep also checks it for lost commits
 * (commit_audit.h).
 */
#ifndef TPC_COORD_RECOVERY_ORPHAN_SWEEP_H
#define TPC_COORD_RECOVERY_ORPHAN_SWEEP_H

#include "base/exit.h"
#include "bin/tpc-coord/transaction/transaction.h"

struct orphan_sweep;

struct orphan_sweep_options {
	uint64_t timeout_ms; /* timeout of each call */
	bool is_unattended; /* as in struct commit_audit_options */
	const struct tree *excluded; /* IDs of transactions to leave alone; or NULL */
	const struct tree *addresses; /* sweep only these participants; NULL: all */
	loop_fn *on_end; /* is called once, later, from the loop */
	void *arg;
};

/*
 * Start a sweep of all participants in the log. Transactions may begin and end during the sweep if
 * they are named, so that the log retains them. options->excluded must outlive the sweep.
 *
 * A full sweep that ends with no failures and nothing undecided also clears the log's stale
 * flag and discards its damaged transactions.
 */
struct orphan_sweep *orphan_sweep_start(const struct coordinator *c,
					const struct orphan_sweep_options *options);

/* Free a sweep that has ended, or whose participant pool has been freed. NULL is accepted. */
void orphan_sweep_free(struct orphan_sweep *s);

/* Log a line for each participant at which branches were resolved, left prepared or lost. */
void orphan_sweep_report(const struct orphan_sweep *s);

/* Return the number of orphans and unfinished transactions whose decision the log may lack. */
size_t orphan_sweep_undecided_count(const struct orphan_sweep *s);

/*
 * Return the number of failed commits and rollbacks, plus the number of participants that could not
 * be listed or audited. Undecided branches are not included.
 */
size_t orphan_sweep_failure_count(const struct orphan_sweep *s);

/* Return the worst status of the audits; see struct commit_audit_options. */
enum exit_code orphan_sweep_audit_status(const struct orphan_sweep *s);

/* Call `each` for every transaction that the audits have made mixed, and that is still mixed. */
void orphan_sweep_each_lost(const struct orphan_sweep *s, archive_fn *each, void *arg);

#endif
