/*
 * Establishes a database connection in its own thread. libpq and libmariadb resolve host names
 * synchronously even in non-blocking mode, so a silent name server would stall the loop.
 */
#ifndef NET_SQL_SQL_DIAL_H
#define NET_SQL_SQL_DIAL_H

#include "net/address.h"
#include "net/loop.h"
#include "net/sql/sql_wait.h"

struct sql_dial;

struct sql_dial_ops {
	/* Connect, in the thread. wait has no deadline, and is woken by sql_dial_cancel. */
	void (*connect)(void *arg, const struct sql_wait *wait);
	loop_fn *on_done; /* runs on the loop after connect; the dial is already freed */
	loop_fn *discard; /* frees arg after sql_dial_cancel, in either thread */
};

/* Start connecting. ops is borrowed. Return NULL if threads or descriptors run out. */
struct sql_dial *sql_dial_start(struct loop *loop, const struct sql_dial_ops *ops, void *arg);

/* Return the address that is being tried. Its size is 0 for a Unix socket or during a lookup. */
struct address sql_dial_address(struct sql_dial *d);

/*
 * Abandon the attempt, and take ownership of its arg. on_done is not called. The thread may outlive
 * the call; see thread_abandon.
 */
void sql_dial_cancel(struct sql_dial *d);

#endif
