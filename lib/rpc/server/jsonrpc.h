/*
 * The same methods for whoever speaks HTTP: JSON-RPC 2.0 by POST, GET /healthz and GET /metrics.
 *
 *	curl --unix-socket SOCKET -d '{"jsonrpc":"2.0","id":1,"method":"greet"}' localhost
 *
 * What a command writes is its result: as it is where that is JSON, else as a string. Another exit
 * status than 0 is an error with this number.
 */
#ifndef RPC_SERVER_JSONRPC_H
#define RPC_SERVER_JSONRPC_H

#include "net/http/http_server.h"
#include "rpc/server/connection.h"

/* The handler of http_server, whose peers are callers; arg is the server. */
void jsonrpc_serve(void *arg, struct http_request *request);

#endif
