/*
 * Counts the transactions that are in doubt or need an operator, for metrics.
 */
#ifndef TPC_COORD_RECOVERY_BACKLOG_H
#define TPC_COORD_RECOVERY_BACKLOG_H

#include "bin/tpc-coord/transaction/session.h"
#include "bin/tpc-coord/transaction/transaction.h"

/* A zeroed backlog is empty. */
struct backlog {
	uint64_t in_doubt;
	uint64_t oldest_ms; /* when the oldest of those began, in ms since 1970; 0 if not known */
	uint64_t mixed; /* heuristic outcomes that have not been forgotten */
};

/* Count t if transaction_is_in_doubt is true for it. */
void backlog_add_transaction(struct backlog *b, const struct transaction *t);

/* Count the unfinished transactions that a session could not restore. */
void backlog_add_unrestored(struct backlog *b, const struct session *s);

/* Count the heuristic outcomes in a log. */
void backlog_add_mixed(struct backlog *b, struct decision_log *log);

/*
 * Read all logs in a directory, and count their heuristic outcomes and unfinished transactions. In
 * a log that is in use, a transaction counts only once its decision has begun. Unreadable logs are
 * skipped, and logged. If b already has the heuristic outcomes of a store, pass its URL, so that
 * none is counted twice; otherwise pass NULL.
 */
void backlog_add_directory(struct backlog *b, const char *dir, const char *store);

#endif
