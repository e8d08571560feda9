/*
 * A connection of `rpc call` to this server: frames of codec/protocol/call, and the commands that
 * they start.
 */
#ifndef RPC_SERVER_CONNECTION_H
#define RPC_SERVER_CONNECTION_H

#include "base/buf.h"
#include "net/loop.h"
#include "rpc/server/caller.h"
#include "rpc/server/executor.h"
#include "rpc/server/methods.h"

struct server {
	struct loop *loop;
	struct methods methods;
	struct commands *commands;
	struct key_scope key_scope; /* of this server or its group */
	struct connection *connections; /* a list */
	size_t connection_count;
	/*
	 * Run the built-in method rpc.NAME and append its output. If there is no such method, or
	 * the caller may not use it, return false and set *why.
	 */
	bool (*answer)(struct server *s, const struct caller *caller, struct span name,
		       struct buf *out, struct call_refused *why);
};

struct connection;

/* Takes the descriptor. It frees itself at its end. */
void connection_open(struct server *s, int fd, const struct caller *caller);

/* For a server that ends: its commands end with it. */
void connection_free(struct connection *c);

struct connection *connection_next(const struct connection *c);

/* Closes it when all that was said has left. */
void connection_finish(struct connection *c);

/* Tells the callers on all connections to go elsewhere with their next calls. */
void connections_drain(struct server *s);

/* Ends those whose host is gone; to be called now and then. */
void connections_look(struct server *s);

#endif
