/*
 * The libcurl backend of net/http/http_client, for services, and for stores that have host names.
 * Private to http_client and http_loop, whose headers define the semantics.
 */
#ifndef NET_HTTP_HTTP_CURL_H
#define NET_HTTP_HTTP_CURL_H

#include "net/http/http_exchange.h"
#include "net/tls/tls_client.h"

struct http_curl;

/*
 * Create the backend, or return NULL if libcurl is not installed. Its sockets are added to epoll_fd
 * with the event data 2 * fd + 1, which is odd and so cannot be a pointer. tls is borrowed.
 */
struct http_curl *http_curl_new(int epoll_fd, struct tls_client *tls);

/* Free the backend, and cancel its requests without callbacks. Accepts NULL. */
void http_curl_free(struct http_curl *c);

/* Start a request. If libcurl rejects a required option, store a static message and return NULL. */
struct http_exchange *http_curl_start(struct http_curl *c, const struct http_call *call,
				      const char **refusal_out);
void http_curl_cancel(struct http_exchange *x);

/* End a request as timed out, and call its on_done. */
void http_curl_expire(struct http_exchange *x);

/* Handle epoll events for a socket. This may call on_body, but not on_done. */
void http_curl_event(struct http_curl *c, int fd, uint32_t events);

/* Handle timeouts and call on_done for finished requests. Call it after each batch of events. */
void http_curl_report(struct http_curl *c);

/*
 * Return the latest time (clock_now_ms) at which http_curl_report must be called, or UINT64_MAX if
 * there is no deadline.
 */
uint64_t http_curl_due_ms(const struct http_curl *c);

#endif
