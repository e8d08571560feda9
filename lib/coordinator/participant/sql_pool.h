/*
 * The sessions with one database server. They stay open between transactions, and there are never
 * more than the server can be expected to take: who comes later waits.
 */
#ifndef COORDINATOR_PARTICIPANT_SQL_POOL_H
#define COORDINATOR_PARTICIPANT_SQL_POOL_H

#include "collections/tree.h"
#include "net/sql/sql.h"

enum {
	SQL_POOL_WORK_MAX = 32, /* with transactions that are open */
	SQL_POOL_MAX = 36 /* the others end transactions, so that work can go on */
};

struct sql_pooled {
	struct sql_session *sql;
	uint64_t number; /* the later it was opened, the higher */
	bool is_used; /* somebody has left settings in it */
	bool is_resetting; /* the server takes them away: until then it takes no call */
	void *user; /* who has it and waits for that, or NULL */
	/* private */
	struct sql_pooled *next;
};

struct sql_pool_wait {
	bool is_work;
	void (*on_session)(void *arg, struct sql_pooled *s);
	void *arg;
	/* private */
	struct sql_pool_wait *next;
};

struct sql_pool;

/*
 * The pool for this address, which those share who give the same tree: it is empty at first, and
 * outlives its pools. NULL: nobody shares it.
 */
struct sql_pool *sql_pool_open(struct tree *shared, struct loop *loop,
			       const struct sql_driver *driver, const char *address);

/* The last one to close it ends all sessions, which are idle by then. */
void sql_pool_close(struct sql_pool *p);

/* Calls on_session at once, or when there is room; the wait stays the caller's until then. */
void sql_pool_get(struct sql_pool *p, struct sql_pool_wait *wait);
void sql_pool_cancel(struct sql_pool *p, const struct sql_pool_wait *wait);

/* The number of the session that was opened last. */
uint64_t sql_pool_last(const struct sql_pool *p);

/* Gives it back, without a transaction, and without a call but for a reset; or ends it. */
void sql_pool_put(struct sql_pool *p, struct sql_pooled *s);
void sql_pool_end(struct sql_pool *p, struct sql_pooled *s);

#endif
