/*
 * Serves the HTTP paths that `rpc serve` offers on its --listen addresses: /livez, /readyz and
 * /metrics. None of these paths runs a method.
 */
#ifndef RPC_SERVER_HTTP_ROUTES_H
#define RPC_SERVER_HTTP_ROUTES_H

#include "net/http/http_server.h"

/* Handle a request from http_server. arg is the rpc_server, and the peer is a struct caller. */
void http_routes_serve(void *arg, struct http_request *request);

#endif
