/*
 * Connects to the primary among the servers of a postgres:// URL. libpq interprets the URL, the
 * PG* environment variables, the service file and the password file, as it does for psql.
 */
#ifndef CLIENT_POSTGRES_POSTGRES_CONNECTION_H
#define CLIENT_POSTGRES_POSTGRES_CONNECTION_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "client/database/driver.h"
#include "net/sql/pq_library.h"

enum {
	POSTGRES_SERVER_LISTS = 3 /* the parameters host, hostaddr and port */
};

/* Zero this and set url before the first use. */
struct postgres_connection {
	char *url; /* owned; it has passed pq_library_check_address */
	PGconn *db; /* in non-blocking mode; NULL if not connected */
	/* The other members are read-only, and are set by the first attempt to connect. */
	size_t server_count;
	char *lists[POSTGRES_SERVER_LISTS]; /* in the order in which to try them; NULL: no list */
	uint64_t connect_timeout_ms; /* 0: none */
};

/*
 * Connect within the deadline of call. Return DATABASE_ANSWERED if c->db is ready for a statement.
 * Otherwise describe the failure in err.
 */
enum database_outcome postgres_connection_open(struct postgres_connection *c,
					       const struct database_call *call, struct err *err);

/* Return the number of servers. The first call may begin to connect, but does not wait. */
size_t postgres_connection_count_servers(struct postgres_connection *c);

/*
 * Initialize *out as a closed connection to only one of several servers of c. Index 0 is the server
 * to which c is connected, if any.
 */
void postgres_connection_select(const struct postgres_connection *c, size_t index,
				struct postgres_connection *out);

/*
 * Wait for events on the socket. Return 0, -ETIMEDOUT, or -EINTR if the call's wake_fd is readable.
 *
 * A series of waits shares *stop, which starts as 0. If the socket is ready when the call must end,
 * this wait succeeds, because the delay may have been the client's. The next one fails, so that a
 * server cannot prolong the call by sending data continuously.
 */
int postgres_connection_wait(const struct postgres_connection *c, short events,
			     const struct database_call *call, int *stop);

/* Close the connection, if there is one. If is_inherited is set, do not notify the server. */
void postgres_connection_close(struct postgres_connection *c, bool is_inherited);

/* Close the connection after a failure, so that the next one tries the other servers first. */
void postgres_connection_abandon(struct postgres_connection *c);

/* Free the members of a closed connection. */
void postgres_connection_release(struct postgres_connection *c);

#endif
