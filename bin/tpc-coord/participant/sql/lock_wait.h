/*
 * Finds out which session holds the database lock that a transaction is waiting for, so that the
 * error message for a lock timeout can name that blocker.
 *
 * The server enforces the lock timeout, but its error does not name the blocker, and after the
 * error the server no longer shows the wait. While a slow call is running, this module therefore
 * queries the server from a second connection, twice per lock timeout. A fast call causes no query.
 * If the query fails, the blocker is merely unknown.
 */
#ifndef TPC_COORD_PARTICIPANT_SQL_LOCK_WAIT_H
#define TPC_COORD_PARTICIPANT_SQL_LOCK_WAIT_H

#include "bin/tpc-coord/participant/participant.h"
#include "bin/tpc-coord/participant/sql/dialect.h"

struct lock_wait;

/* Append to a branch's opening statements one that sets the lock timeout, unless that is 0. */
void lock_wait_write_timeout(const struct dialect *d, uint64_t timeout_ms, struct buf *text);

/* Start watching a call; the arguments must outlive the result. NULL if it has no lock timeout. */
struct lock_wait *lock_wait_start(struct loop *loop, const struct dialect *d, const char *address,
				  const struct participant_call *call);

/*
 * If the answer is a lock timeout, add the blocker to its report, whose texts then point into w. A
 * wait for another branch of the same transaction is not retryable. w may be NULL.
 */
void lock_wait_explain(const struct lock_wait *w, const struct sql_answer *a,
		       struct participant_report *report);

/* Stop watching, and free w. NULL is accepted. */
void lock_wait_free(struct lock_wait *w);

#endif
