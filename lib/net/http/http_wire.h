/*
 * One connection to an HTTP server, which carries one request at a time. Private to
 * net/http/http_client, which manages the connection pool and the timeouts.
 */
#ifndef NET_HTTP_HTTP_WIRE_H
#define NET_HTTP_HTTP_WIRE_H

#include <stddef.h>

#include "base/assert.h"
#include "net/dial.h"
#include "net/http/http_exchange.h"
#include "net/http/http_response.h"
#include "net/name_query.h"
#include "net/tls/tls_client.h"
#include "net/tls/tls_session.h"

enum http_wire_phase {
	HTTP_WIRE_OPEN, /* requests can be written; a plain socket may still be connecting */
	HTTP_WIRE_RESOLVING, /* fd belongs to the query */
	HTTP_WIRE_CONNECTING, /* with TLS, or if another address remains to be tried */
	HTTP_WIRE_HANDSHAKE
};

struct http_wire {
	struct http_exchange x;
	char *server; /* owned; HOST:PORT */
	struct name_query *query; /* NULL unless the name is being resolved */
	struct dial dial;
	uint64_t address_deadline_ms; /* while connecting: when to try the next address */
	struct tls_client *tls; /* borrowed; NULL: plain text */
	struct tls_session *session; /* NULL unless a TLS connection is open */
	enum http_wire_phase phase;
	int epoll_fd, fd; /* fd is -1 while disconnected */
	uint32_t events; /* registered epoll events; 0: not registered */
	bool is_reused; /* it has carried an earlier request */
	/* the current request */
	struct buf head;
	size_t sent; /* bytes of the headers and body sent so far */
	bool has_received; /* part of a response has arrived */
	bool is_resent; /* it may have been sent on a previous connection */
	/* The request has ended; see outcome. */
	bool is_over;
	enum http_outcome outcome; /* the outcome if the request ended now */
	struct http_response response;
	int error; /* the first error of the socket or of TLS, as a negative errno */
	const char *reason; /* message for any other failure, or NULL */
	struct err *failure; /* storage for reason and its hint, or NULL */
	bool is_untrusted; /* see struct http_answer */
	/* set by net/http/http_client */
	struct address timed_out_address; /* tried last among the addresses of a name */
	/* Absolute deadlines of the whole request and of connecting; UINT64_MAX: none. */
	uint64_t deadline_ms, connect_deadline_ms;
	/* The request timed out; the connection is idle in the pool. */
	bool is_late, is_kept;
};

static_assert(offsetof(struct http_wire, x) == 0, "the two are cast to each other");

/*
 * Connect if necessary, and send as much of the request as possible without blocking. The request
 * is `head` followed by x.call.body. Check is_over after this call and http_wire_event.
 */
void http_wire_start(struct http_wire *w);

/*
 * Handle epoll events. This may call on_body, but not on_done. If a reused connection closes before
 * any response, the request is retried on a new one, provided that it is repeatable or none of it
 * was sent.
 */
void http_wire_event(struct http_wire *w, uint32_t events);

/* End the request with a negative errno and a message, which is copied. */
void http_wire_fail(struct http_wire *w, int error, const char *reason);

/* Return whether an idle connection can be reused; the server may have closed it. */
bool http_wire_is_alive(const struct http_wire *w);

/* Close the socket and its TLS session, or abandon the name lookup. w can connect again. */
void http_wire_close(struct http_wire *w);

/* Return the error message of a failed request. err receives the hint, and may store the text. */
const char *http_wire_reason(struct http_wire *w, struct err *err);

#endif
