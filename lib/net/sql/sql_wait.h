/*
 * Blocks until the socket of a database library (libpq or libmariadb) is ready, or a deadline
 * passes. While the library is connecting, this module also makes it move on from an address that
 * does not respond to the host's next address.
 */
#ifndef NET_SQL_SQL_WAIT_H
#define NET_SQL_SQL_WAIT_H

#include <stdint.h>

struct sql_wait {
	uint64_t deadline_ms; /* by clock_now_ms; UINT64_MAX: none */
	int wake_fd; /* stop waiting when this is readable; -1: none */
	void (*on_wait)(void *arg, int fd); /* optional: gets fd before each wait, and -1 after */
	void *arg;
};

/*
 * Wait for poll(2) events. Return those that occurred, -ETIMEDOUT, or -EINTR for the wake_fd.
 *
 * A series of waits shares *stop, which starts as 0. If the socket is ready when the call must end,
 * this wait succeeds, because the delay may have been the client's. The next one fails, so that a
 * server cannot prolong the call by sending data continuously.
 */
int sql_wait_for(const struct sql_wait *w, int fd, int events, int *stop);

struct sql_wait_ops {
	/*
	 * Start connecting (ready is 0) or continue. Set *fd and return the poll(2) events to wait
	 * for, or return 0 if connected, or -EIO if the library has failed.
	 */
	int (*step)(void *arg, int ready, int *fd);
	void (*reset)(void *arg); /* replaces the library's failed handle with a new one */
};

/* Run the steps of a connection. Return 0, -EIO from a step, or an error of sql_wait_for. */
int sql_wait_connect(const struct sql_wait *w, const struct sql_wait_ops *ops, void *arg);

#endif
