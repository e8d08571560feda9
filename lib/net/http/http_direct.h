/*
 * The built-in backend of net/http/http_client, for http and https to a numeric address, which
 * covers nearly all requests of the tools. Private to http_client, whose header defines the
 * semantics.
 */
#ifndef NET_HTTP_HTTP_DIRECT_H
#define NET_HTTP_HTTP_DIRECT_H

#include "net/http/http_exchange.h"
#include "net/tls/tls_client.h"

struct http_direct; /* a client's active and idle connections */

/*
 * Create the backend. Its sockets are added to epoll_fd, with the exchange as the event data. tls
 * is borrowed.
 */
struct http_direct *http_direct_new(int epoll_fd, struct tls_client *tls);

/* Free the backend, and cancel its requests without callbacks. */
void http_direct_free(struct http_direct *d);

/* Start a request. Return NULL if the URL needs libcurl. */
struct http_exchange *http_direct_start(struct http_direct *d, const struct http_call *call);

/*
 * Create a request that fails with HTTP_NOT_SENT through on_done. reason must be a static string.
 */
struct http_exchange *http_direct_refuse(struct http_direct *d, const struct http_call *call,
					 const char *reason);
void http_direct_cancel(struct http_direct *d, struct http_exchange *x);

/* Handle epoll events for an exchange. This may call on_body, but not on_done. */
void http_direct_event(struct http_direct *d, struct http_exchange *x, uint32_t events);

/* Handle timeouts and call on_done for finished requests. Call it after each batch of events. */
void http_direct_report(struct http_direct *d);

/*
 * Return the latest time (clock_now_ms) at which http_direct_report must be called, or UINT64_MAX
 * if there is no deadline.
 */
uint64_t http_direct_due_ms(const struct http_direct *d);

#endif
