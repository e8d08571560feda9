/*
 * A connection pool for one database server. A session that has done no work for a branch stays
 * open between calls. The number of sessions is limited, and further requests wait for a free one.
 */
#ifndef TPC_COORD_PARTICIPANT_SQL_SQL_POOL_H
#define TPC_COORD_PARTICIPANT_SQL_SQL_POOL_H

#include "collections/fifo.h"
#include "collections/tree.h"
#include "net/sql/sql.h"

enum {
	SQL_POOL_WORK_MAX = 32, /* sessions for work; see also count_held */
	SQL_POOL_RESERVE = 4, /* further sessions, for lists and for finishing transactions */
	SQL_POOL_SERVER_BYTES = 512
};

struct sql_pooled {
	struct sql_session *sql;
	char server[SQL_POOL_SERVER_BYTES]; /* the server's identity; "" until a caller sets it */
	/* private */
	struct sql_pooled *next;
	uint64_t opened_ms;
	bool is_work;
};

struct sql_pool_wait {
	bool is_work; /* work needs a recent session, and is subject to SQL_POOL_WORK_MAX */
	/*
	 * For work: return how many sessions the same transaction holds. SQL_POOL_WORK_MAX does not
	 * count those, because the transaction would wait for itself.
	 */
	size_t (*count_held)(void *arg);
	void (*on_session)(void *arg, struct sql_pooled *s);
	void *arg;
	/* private */
	struct fifo_link link;
};

struct sql_pool;

/*
 * Return a reference to the pool for this address, to be released with sql_pool_close. Callers that
 * pass the same `shared` tree, driver and address share a pool. The tree must start empty and
 * outlive its pools. If it is NULL, the pool is private.
 */
struct sql_pool *sql_pool_open(struct tree *shared, struct loop *loop,
			       const struct sql_driver *driver, const char *address);

/* Release a reference. The last one closes all sessions, which must be idle. */
void sql_pool_close(struct sql_pool *p);

/*
 * Request a session. on_session is called synchronously if one is available, and otherwise when one
 * becomes free. `wait` must stay valid until then. The session may still be connecting.
 * Give it back with sql_pool_put or sql_pool_end.
 */
void sql_pool_get(struct sql_pool *p, struct sql_pool_wait *wait);

/* Withdraw a request, if it is waiting. */
void sql_pool_cancel(struct sql_pool_wait *wait);

/* Return whether more than half of SQL_POOL_WORK_MAX sessions are open. */
bool sql_pool_is_crowded(const struct sql_pool *p);

/*
 * Return a session to the pool. It must not have been requested for work, and have no running call.
 * This function and sql_pool_end may call a waiter's on_session before they return.
 */
void sql_pool_put(struct sql_pool *p, struct sql_pooled *s);

/* Close a session instead of returning it to the pool. */
void sql_pool_end(struct sql_pool *p, struct sql_pooled *s);

#endif
