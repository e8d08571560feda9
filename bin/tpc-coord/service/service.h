/*
 * The server side of `tpc-coord serve`, which runs interactive transactions for clients on a Unix
 * socket. A client begins a transaction, sends work such as SQL, and commits or aborts in separate
 * requests. All transactions share one decision log and one set of connections to participants (a
 * struct session).
 *
 *	service = service_new(session, path, log, audit, &err);
 *	...run the loop...
 *	service_stop(service, on_end, arg);	// aborts undecided transactions
 */
#ifndef TPC_COORD_SERVICE_SERVICE_H
#define TPC_COORD_SERVICE_SERVICE_H

#include "daemon/audit.h"
#include "bin/tpc-coord/recovery/backlog.h"
#include "bin/tpc-coord/transaction/session.h"

struct service;

/*
 * Listen at `path` for this user and root only. log receives the outcome of each transaction, and
 * audit records resolve and forget requests and overload; both are borrowed. On failure, set err
 * and return NULL.
 */
struct service *service_new(struct session *session, const char *path, const struct daemon_log *log,
			    struct audit *audit, struct err *err);

/* Return the in-doubt transactions among those that clients have begun. */
struct backlog service_backlog(const struct service *s);

/* Write the number, outcomes and durations of the transactions that clients have begun. */
void service_write_metrics(const struct service *s, struct metrics_writer *w);

/*
 * Answer the requests that wait for t. Call this whenever a transaction that the session restored
 * from the log changes.
 */
void service_notify(struct service *s, const struct transaction *t);

/*
 * Stop accepting requests, and abort undecided transactions. on_end is called from the loop when
 * all transactions have finished, or after 4 seconds. A second call does nothing.
 */
void service_stop(struct service *s, loop_fn *on_end, void *arg);

/* Free the service. Call session_stop first. NULL is accepted. */
void service_free(struct service *s);

#endif
