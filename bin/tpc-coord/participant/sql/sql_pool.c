/*
 * Implements the connection pool for one database server: keeps a limited number of sessions open,
 * and queues the requests that must wait for a free session.
 *
 * The most recently used idle session is reused first, so that surplus sessions stay idle until the
 * server closes them.
 */
#include "bin/tpc-coord/participant/sql/sql_pool.h"

#include <string.h>

#include "base/assert.h"
#include "base/mem.h"
#include "base/num.h"

#include "base/banned.h"

enum {
	/*
	 * Work gets no session that is older than this, because a session does not notice a change
	 * to its option file, service file or role. Use does not renew a session, or else periodic
	 * lists could keep it forever.
	 */
	WORK_AGE_MS = 1000
};

struct sql_pool {
	struct loop *loop;
	const struct sql_driver *driver;
	char *address;
	struct sql_pooled *idle;
	struct fifo waits; /* oldest first */
	size_t count; /* number of open sessions */
	size_t work_count; /* how many of them were given out for work */
	size_t users;
	struct tree *shared; /* the tree that contains this pool, or NULL */
};

struct sql_pool *sql_pool_open(struct tree *shared, struct loop *loop,
			       const struct sql_driver *driver, const char *address)
{
	struct tree_node *node = shared == NULL ? NULL : tree_add(shared, span_str(address));
	struct sql_pool *p = node == NULL ? NULL : node->value;

	if (p != NULL && p->driver == driver) {
		p->users++;
		return p;
	}
	p = mem_zalloc(1, sizeof(*p));
	/* Share the new pool, unless the address already has a pool with another driver. */
	if (node != NULL && node->value == NULL) {
		node->value = p;
		p->shared = shared;
	}
	fifo_init(&p->waits);
	p->users = 1;
	p->loop = loop;
	p->driver = driver;
	p->address = mem_copy(address, strlen(address));
	return p;
}

static void drop(struct sql_pool *p, struct sql_pooled *s)
{
	p->driver->disconnect(s->sql);
	p->count--;
	if (s->is_work)
		p->work_count--;
	mem_free(s);
}

static void drop_old_idle_sessions(struct sql_pool *p)
{
	struct sql_pooled **link = &p->idle;

	while (*link != NULL) {
		struct sql_pooled *s = *link;

		if (loop_now_ms(p->loop) - s->opened_ms > WORK_AGE_MS) {
			*link = s->next;
			drop(p, s);
		} else {
			link = &s->next;
		}
	}
}

/*
 * Return how many sessions may be open for this request. Work is not limited by the sessions of its
 * own transaction, so it can exceed SQL_POOL_WORK_MAX. Other requests always get a reserve on top.
 */
static size_t limit_for(const struct sql_pool *p, const struct sql_pool_wait *wait)
{
	if (wait->is_work)
		return SQL_POOL_WORK_MAX + wait->count_held(wait->arg);
	return num_max(p->work_count, SQL_POOL_WORK_MAX) + SQL_POOL_RESERVE;
}

/*
 * Return an idle or new session, or NULL if the limit has been reached. A request for a branch's
 * work has a lower limit than others, so that sessions remain for commits and rollbacks. p->count
 * counts all open sessions, and p->work_count those that were given out for work.
 */
static struct sql_pooled *acquire_session(struct sql_pool *p, const struct sql_pool_wait *wait)
{
	const size_t limit = limit_for(p, wait);
	struct sql_pooled *s;

	if (p->work_count >= limit)
		return NULL; /* any idle session is reserved for calls other than work */
	if (wait->is_work)
		drop_old_idle_sessions(p); /* they may not reflect the current settings */
	while ((s = p->idle) != NULL) {
		p->idle = s->next;
		if (p->driver->is_open(s->sql))
			return s;
		drop(p, s);
	}
	if (p->count >= limit)
		return NULL;
	p->count++;
	s = mem_zalloc(1, sizeof(*s));
	s->opened_ms = loop_now_ms(p->loop);
	s->sql = p->driver->connect(p->loop, p->address);
	return s;
}

void sql_pool_close(struct sql_pool *p)
{
	struct sql_pooled *s;

	if (--p->users > 0)
		return;
	if (p->shared != NULL)
		tree_remove(p->shared, tree_find(p->shared, span_str(p->address)));
	while ((s = p->idle) != NULL) {
		p->idle = s->next;
		drop(p, s);
	}
	mem_free(p->address);
	mem_free(p);
}

bool sql_pool_is_crowded(const struct sql_pool *p)
{
	return p->count > SQL_POOL_WORK_MAX / 2;
}

static void hand_over(struct sql_pool *p, struct sql_pooled *s, const struct sql_pool_wait *wait)
{
	s->is_work = wait->is_work;
	if (s->is_work)
		p->work_count++;
	wait->on_session(wait->arg, s);
}

void sql_pool_get(struct sql_pool *p, struct sql_pool_wait *wait)
{
	struct sql_pooled *s = acquire_session(p, wait);

	if (s != NULL)
		hand_over(p, s, wait);
	else
		fifo_push(&p->waits, &wait->link);
}

void sql_pool_cancel(struct sql_pool_wait *wait)
{
	fifo_remove(&wait->link);
}

/* Give a session to the oldest waiter that the limits allow. Return false if there is none. */
static bool serve_next(struct sql_pool *p)
{
	for (struct fifo_link *l = fifo_first(&p->waits); l != NULL; l = fifo_next(&p->waits, l)) {
		struct sql_pool_wait *wait = FIFO_ITEM(l, struct sql_pool_wait, link);
		struct sql_pooled *s = acquire_session(p, wait);

		if (s == NULL)
			continue;
		fifo_remove(l);
		hand_over(p, s, wait);
		return true;
	}
	return false;
}

/* A waiter that gets a session raises the limit for the other branches of its transaction. */
static void serve_waiters(struct sql_pool *p)
{
	bool has_served;

	do
		has_served = serve_next(p);
	while (has_served);
}

void sql_pool_put(struct sql_pool *p, struct sql_pooled *s)
{
	assert(!s->is_work);
	s->next = p->idle;
	p->idle = s;
	serve_waiters(p);
}

void sql_pool_end(struct sql_pool *p, struct sql_pooled *s)
{
	drop(p, s);
	serve_waiters(p);
}
