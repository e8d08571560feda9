/*
 * Finds the committed transactions that a PostgreSQL participant has lost because a lagging standby
 * was promoted. Each such transaction is marked as "mixed" (committed in only some participants) in
 * the decision log, and also in the store if a store holds its decision.
 *
 * The search is called an audit. It asks the server about every retained commit that was made on
 * another PostgreSQL timeline, and then records the server's current timeline, so an audit runs
 * once for each promotion (see log/timelines.h). It holds the commits of only one of the log's
 * archive files in memory at a time. An audit that is interrupted or fails is repeated, and does
 * not report a transaction twice.
 */
#ifndef TPC_COORD_RECOVERY_COMMIT_AUDIT_H
#define TPC_COORD_RECOVERY_COMMIT_AUDIT_H

#include "base/exit.h"
#include "bin/tpc-coord/transaction/transaction.h"

struct commit_audit;

struct commit_audit_options {
	uint64_t timeout_ms; /* of each query */
	bool is_unattended; /* no operator sees the result, so a denial is never recorded */
	/* Called for each transaction that has lost a branch. It remains in the log's table. */
	void (*on_lost)(void *arg, uint64_t number);
	/*
	 * Called once, later, from the loop. EXIT_YES means that the audit is complete and durable,
	 * or that it was denied again and remains due. Otherwise the reason has been logged, and
	 * the status is EXIT_DENIED for the first denial on a timeline, EXIT_MALFORMED if the
	 * archive is damaged, EXIT_IO, or EXIT_RETRY.
	 */
	void (*on_end)(void *arg, enum exit_code code);
	void *arg;
};

/*
 * Start an audit of a participant that has just been listed, or return NULL if it needs none.
 * Transactions may begin and end during the audit.
 */
struct commit_audit *commit_audit_start(const struct coordinator *c,
					const struct pooled_participant *participant,
					const struct commit_audit_options *options);

/* Free an audit that has ended, or whose loop has stopped. NULL is accepted. */
void commit_audit_free(struct commit_audit *a);

#endif
