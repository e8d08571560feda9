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

struct rpc_server {
	struct loop *loop;
	struct methods methods;
	struct executor *executor;
	struct key_scope key_scope; /* of this server or its group */
	struct rpc_connection *connections; /* a list */
	size_t connection_count;
	/*
	 * Run the built-in method rpc.NAME and append its output. If there is no such method, or
	 * the caller may not use it, return false and set *why.
	 */
	bool (*call_builtin)(struct rpc_server *s, const struct caller *caller, struct span name,
			     struct buf *out, struct call_refused *why);
};

struct rpc_connection;

/* Takes the descriptor. It frees itself at its end. */
void rpc_connection_open(struct rpc_server *s, int fd, const struct caller *caller);

/* For a server that ends: its commands end with it. */
void rpc_connection_free(struct rpc_connection *c);

struct rpc_connection *rpc_connection_next(const struct rpc_connection *c);

/* Closes it when all that was said has left. */
void rpc_connection_finish(struct rpc_connection *c);

/* Tells the callers on all connections to go elsewhere with their next calls. */
void rpc_connection_drain_all(struct rpc_server *s);

/* Ends those whose host is gone; to be called now and then. */
void rpc_connection_check_all(struct rpc_server *s);

#endif
