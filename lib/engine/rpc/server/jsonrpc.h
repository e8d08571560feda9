/*
 * The HTTP interface of the server: JSON-RPC 2.0 by POST, and GET /livez, /readyz and /metrics.
 *
 *	curl --unix-socket SOCKET -d '{"jsonrpc":"2.0","id":1,"method":"greet"}' localhost
 *
 * A command's output, less its trailing newlines, is the result: a string, or JSON if the method
 * declares that. Other output that is not UTF-8 becomes {"output_base64": ...}, with its newlines.
 * Each stream is limited to 8 MiB. A nonzero exit status becomes an error with that code.
 *
 * The HTTP status is 200 or 204 only if every command ran. Unlike in the specification, a refused
 * notification gets an error response.
 */
#ifndef ENGINE_RPC_SERVER_JSONRPC_H
#define ENGINE_RPC_SERVER_JSONRPC_H

#include "engine/rpc/server/connection.h"
#include "net/http/http_server.h"

/* Handle a request from http_server. arg is the rpc_server, and the peer is a struct caller. */
void jsonrpc_serve(void *arg, struct http_request *request);

#endif
