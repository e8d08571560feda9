/*
 * The state of one outgoing HTTP request that both HTTP clients need. Private to those clients,
 * net/http/http_client and net/http/http_loop.
 */
#ifndef NET_HTTP_HTTP_EXCHANGE_H
#define NET_HTTP_HTTP_EXCHANGE_H

#include "base/buf.h"
#include "net/http/http_client.h"

#define HTTP_CLOSED_REASON "the connection closed before a response arrived"

/* Many TLS servers close a connection silently when they receive plain text. */
#define HTTP_CLOSED_PLAIN_HINT "if the server uses TLS, use https://"

struct http_exchange {
	struct http_exchange *next, **prev_next;
	struct http_call call; /* url, authorization and service are set to NULL */
	struct buf body; /* the response body, unless on_body is set */
};

/* Deliver or collect a piece of the response body. Return false to abort the request. */
static inline bool http_exchange_add(struct http_exchange *exchange, struct span piece)
{
	if (exchange->call.on_body != NULL)
		return exchange->call.on_body(exchange->call.arg, piece);
	buf_add(&exchange->body, piece);
	return buf_error(&exchange->body) == 0;
}

#endif
