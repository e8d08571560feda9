/*
 * Requests over connections of our own, to servers that are named by a number and speak no TLS:
 * nearly all requests of the tools. Private to net/http/http_client, which says what the calls
 * mean.
 */
#ifndef NET_HTTP_HTTP_DIRECT_H
#define NET_HTTP_HTTP_DIRECT_H

#include "net/http/http_exchange.h"

struct http_direct; /* the connections of a client, used and kept */

/* Descriptors are waited for in epoll_fd, with their exchange as the event's pointer. */
struct http_direct *http_direct_new(int epoll_fd);

/* Drops what is under way without a word. */
void http_direct_free(struct http_direct *d);

/* NULL: that is no URL for us. */
struct http_exchange *http_direct_start(struct http_direct *d, const struct http_call *call);

/* A request that cannot even begin: on_done hears it as that of any other. reason: static. */
struct http_exchange *http_direct_refuse(struct http_direct *d, const struct http_call *call,
					 const char *reason);
void http_direct_cancel(struct http_direct *d, struct http_exchange *x);

/* Something has happened at the descriptor. Calls on_body alone. */
void http_direct_event(struct http_direct *d, struct http_exchange *x, uint32_t events);

/* Behind all events of a turn: calls on_done of what is over. */
void http_direct_report(struct http_direct *d);

/* When http_direct_report has something to do, whatever happens; or earlier. */
uint64_t http_direct_due_ms(const struct http_direct *d);

#endif
