/*
 * The unix socket of tpc-coord serve. Each connection brings one request and gets one reply.
 * Connections that are too many, too slow or malformed end here.
 *
 *	all = connections_new(loop, path, on_request, me, &err);
 *	...on_request(me, c, request)...
 *	connection_reply(c, &reply);
 */
#ifndef TPC_COORD_CONNECTION_H
#define TPC_COORD_CONNECTION_H

#include "base/err.h"
#include "core/txn/request.h"
#include "net/loop.h"

struct connections;
struct connection;

/* The connection and the texts of the request are valid until connection_reply. */
typedef void connection_fn(void *arg, struct connection *c, const struct txn_request *request);

/* Listens at the path, for this user and root alone. NULL: err says why. */
struct connections *connections_new(struct loop *loop, const char *path, connection_fn *on_request,
				    void *arg, struct err *err);

/* Removes the socket. Connections that are open go on. */
void connections_stop(struct connections *all);

bool connections_are_closed(const struct connections *all);

/* Closes those that are open, without a reply. NULL is fine. */
void connections_free(struct connections *all);

/* Sends the reply, and frees the connection. */
void connection_reply(struct connection *c, const struct txn_reply *reply);

#endif
