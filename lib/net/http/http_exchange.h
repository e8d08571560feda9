/*
 * What a request has under way, whichever way it goes. Private to net/http/http_client and its two
 * ways, net/http/http_direct and net/http/http_curl.
 */
#ifndef NET_HTTP_HTTP_EXCHANGE_H
#define NET_HTTP_HTTP_EXCHANGE_H

#include "base/buf.h"
#include "net/http/http_client.h"

struct http_exchange {
	struct http_exchange *next, **prev_next;
	struct http_call call; /* its texts were the caller's */
	struct buf body; /* of the answer, where on_body does not take it */
	bool is_direct;
};

/* A piece of the answer; false ends the exchange. */
static inline bool http_exchange_add(struct http_exchange *x, struct span piece)
{
	if (x->call.on_body != NULL)
		return x->call.on_body(x->call.arg, piece);
	buf_add(&x->body, piece);
	return buf_error(&x->body) == 0;
}

#endif
