/*
 * A connection of our own to a server of HTTP, which has one request at a time. Private to
 * net/http/http_direct, which knows them all and what time it is.
 */
#ifndef NET_HTTP_HTTP_WIRE_H
#define NET_HTTP_HTTP_WIRE_H

#include "net/address.h"
#include "net/http/http_exchange.h"
#include "net/http/http_response.h"

struct http_wire {
	struct http_exchange x; /* the first member: one is the other */
	struct address address;
	int epoll_fd, fd; /* fd: -1 where there is no connection */
	uint32_t events; /* that are waited for; 0: not yet */
	bool is_used; /* for a request before this one */
	/* of the request */
	struct buf head;
	size_t sent; /* bytes of head and body */
	bool has_received; /* something has come back */
	bool is_over;
	enum http_outcome outcome; /* as things are */
	struct http_response response;
	int error; /* the first that the connection has met */
	const char *reason; /* what else has ended it */
	/* net/http/http_direct's */
	uint64_t late_ms, connect_late_ms;
	bool is_late, is_kept;
};

/* Sends what can be sent at once of the request, over a new connection where there is none. */
void http_wire_start(struct http_wire *w);

/* Goes on when something has happened. Calls on_body alone. */
void http_wire_event(struct http_wire *w, uint32_t events);

/* Whether it can be used again: its server may have ended it. */
bool http_wire_is_alive(const struct http_wire *w);
void http_wire_close(struct http_wire *w);

/* Why there is no answer, for people. err has room for the text. */
const char *http_wire_reason(const struct http_wire *w, struct err *err);

#endif
