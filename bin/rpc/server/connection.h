/*
 * The server side of a connection that uses rpc's own protocol rather than HTTP. It decodes the
 * frames (codec/protocol/call), and relays input and output between the client and the commands
 * that the client has called.
 */
#ifndef RPC_SERVER_CONNECTION_H
#define RPC_SERVER_CONNECTION_H

#include "base/buf.h"
#include "daemon/audit.h"
#include "daemon/metrics_server.h"
#include "net/loop.h"
#include "net/stream.h"
#include "bin/rpc/exec/call_log.h"
#include "bin/rpc/exec/executor.h"
#include "bin/rpc/job/job_table.h"
#include "bin/rpc/method/caller.h"
#include "bin/rpc/method/key_scope.h"
#include "bin/rpc/method/methods.h"

struct rpc_server {
	struct loop *loop;
	struct methods methods;
	struct executor *executor;
	struct job_table *jobs;
	struct call_log *call_log;
	struct audit *audit;
	struct metrics_source metrics;
	struct key_scope id; /* the scope of this server */
	struct rpc_connection *connections; /* linked list */
	size_t connection_count;
	struct job_upload *uploads; /* submissions whose input is still arriving */
	size_t held_bytes; /* of incomplete frames and unread answers */
	/*
	 * Run the built-in method rpc.NAME and append its output. If there is no such method, or
	 * the caller may not use it, return false and set *why.
	 */
	bool (*call_builtin)(struct rpc_server *s, const struct caller *caller, struct span name,
			     struct buf *out, struct call_refused *why);
};

struct rpc_connection;

/*
 * Serve an authenticated connection. Take ownership of stream, and copy caller. The connection
 * frees itself when it ends.
 */
void rpc_connection_open(struct rpc_server *s, struct stream *stream, const struct caller *caller);

/* Close and free a connection, and detach its commands (see command_detach). */
void rpc_connection_free(struct rpc_connection *c);

/* Return the number of the caller's native connections. */
size_t rpc_connection_count_of(const struct rpc_server *s, const struct caller *caller);

/*
 * Close each connection after its queued frames have been sent, but leave it to the client if a
 * command has sent it output. That client acknowledges the output as it reads it, and a closed
 * socket would answer with a reset, which destroys the rest of the output and the exit status.
 */
void rpc_connection_finish_all(struct rpc_server *s);

/* Return whether a client that has been sent the output of a command is still connected. */
bool rpc_connection_has_reader(const struct rpc_server *s);

/*
 * Close the connections with active calls whose host no longer responds, or whose credential has
 * been withdrawn. Call it periodically.
 */
void rpc_connection_check_all(struct rpc_server *s);

/*
 * Close all connections whose credential a reload has withdrawn, including idle ones, and detach
 * callers from the jobs to which they have lost access.
 */
void rpc_connection_close_revoked(struct rpc_server *s);

#endif
