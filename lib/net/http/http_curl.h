/*
 * Requests that libcurl (of any flavour) is needed for: to servers with names, which it looks up
 * while others are served, and over TLS. Private to net/http/http_client, which says what the calls
 * mean.
 */
#ifndef NET_HTTP_HTTP_CURL_H
#define NET_HTTP_HTTP_CURL_H

#include "net/http/http_exchange.h"

struct http_curl;

/*
 * Descriptors are waited for in epoll_fd, with 2 * fd + 1 as the event's number, which no pointer
 * is. NULL where libcurl is not installed.
 */
struct http_curl *http_curl_new(int epoll_fd);

/* Drops what is under way without a word; NULL is fine. */
void http_curl_free(struct http_curl *c);

struct http_exchange *http_curl_start(struct http_curl *c, const struct http_call *call);
void http_curl_cancel(struct http_exchange *x);

/* Something has happened at a descriptor. Calls on_body alone. */
void http_curl_event(struct http_curl *c, int fd, uint32_t events);

/* Behind all events of a turn: calls on_done of what is over. */
void http_curl_report(struct http_curl *c);

/* When http_curl_report has something to do, whatever happens; or earlier. */
uint64_t http_curl_due_ms(const struct http_curl *c);

#endif
