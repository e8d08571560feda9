/*
 * Buffering and request framing for one client connection. Private to net/http/http_server.
 *
 * Requests are dispatched in order, one at a time. Output that cannot be written immediately is
 * queued.
 */
#ifndef NET_HTTP_HTTP_CONNECTION_H
#define NET_HTTP_HTTP_CONNECTION_H

#include "base/buf.h"
#include "net/http/http_budget.h"
#include "net/http/http_handover.h"
#include "net/http/http_parse.h"
#include "net/http/http_server.h"
#include "net/stream.h"

enum http_state {
	HTTP_READING, /* idle, or reading a request */
	HTTP_HANDLING, /* the handler has the request */
	HTTP_STREAMING, /* the handler is streaming a response */
	HTTP_HANDED_OVER, /* HTTP/2: see net/http/http_handover.h */
	HTTP_LINGERING, /* the last response is complete; waiting for the client to close */
	HTTP_CLOSED,
};

enum http_input {
	HTTP_INPUT_OPEN,
	HTTP_INPUT_ENDING, /* the client has stopped sending, but some input may be unread */
	HTTP_INPUT_ENDED, /* all input has been read */
};

/* The bytes with which every response starts. */
#define HTTP_STATUS_PREFIX "HTTP/1.1 "

enum {
	HTTP_READ_BYTES = 1 << 16
};

/* State shared by a server's connections, and their callbacks into the server. */
struct http_owner {
	struct loop *loop;
	uint32_t body_bytes_max, body_tail_bytes;
	uint64_t stall_ms; /* as in struct http_server_config */
	bool is_draining;
	struct tls_credentials *tls; /* NULL: only plain text */
	const struct http_handover *handover; /* NULL: only HTTP/1 */
	uint64_t received_bytes, sent_bytes; /* by all connections, without the overhead of TLS */
	struct buf head; /* scratch buffer for response headers */
	char room[HTTP_READ_BYTES]; /* shared read buffer */
	/*
	 * Handle a request, now or later. parse.status is nonzero if the request is malformed or
	 * too large. origin is the Origin header, or empty.
	 */
	void (*on_request)(struct http_connection *c, struct span origin);
	/* Like http_server_config.screen; NULL if that is. */
	bool (*screen)(struct http_connection *c);
	bool (*admit)(struct http_connection *c); /* see http_handover_admit */
	void (*on_idle)(struct http_connection *c); /* it is idle, or a new request is arriving */
	void (*on_busy)(struct http_connection *c); /* a request is complete */
	/* Report the buffered bytes. This may mark this or another connection as broken. */
	void (*on_held)(struct http_connection *c, uint64_t request_bytes, uint64_t answer_bytes);
	/* is_broken has been set: close the connection at the end of the iteration. */
	void (*on_broken)(struct http_connection *c);
	void (*on_tls_failure)(struct http_connection *c, const char *reason);
	void (*on_closed)(struct http_connection *c);
};

struct http_connection {
	struct http_request request;
	struct http_owner *owner;
	struct http_connection *next, **prev_next; /* in the server's list */
	struct http_connection *older, *newer; /* in the server's idle list */
	bool is_in_idle_list, is_used; /* is_used: it has had a request */
	bool is_screened; /* its headers have passed the screen, and its body is arriving */
	void *peer; /* from http_server_adopt */
	struct address from; /* the client; its size is 0 if unknown */
	struct http_source *source; /* the client's budget; NULL for a local client */
	uint64_t held[HTTP_HELD_KINDS]; /* as last reported to the budget */
	struct stream *stream; /* NULL once it is closed */
	bool has_first_byte; /* its first byte has arrived */
	bool has_tls_failed; /* TLS has failed, and that has been reported */
	bool is_plaintext; /* a request without TLS has been accepted */
	enum http_state state;
	enum http_input input;
	bool is_probed; /* output was sent early, to find out whether the client has left */
	bool has_sent_prefix; /* the pending response's HTTP_STATUS_PREFIX was sent early */
	bool is_dispatching; /* parse_request is running further up the stack */
	char *origin; /* a copy of the matching entry of the allowed origins, or NULL */
	bool is_last_request; /* close after the current response */
	bool is_http_1_0; /* HTTP/1.0: streams are not chunked */
	bool is_head; /* HEAD request: the response has no body */
	bool is_broken; /* a write failed or a budget was exceeded: close it */
	unsigned events; /* the events being polled */
	unsigned pending_events; /* those that have occurred since the last turn */
	struct loop_turn turn;
	uint64_t since_ms; /* when it became idle, or its request began to arrive */
	uint64_t due_ms; /* deadline for an incomplete request or a queued response */
	uint64_t acked_bytes; /* acknowledged by the client at the last check */
	uint64_t handover_bytes, handover_due_ms; /* from http_handover_hold */
	struct http_parse parse;
	struct buf in; /* incomplete and pipelined requests */
	size_t in_examined; /* the bytes of `in` that are known to be an incomplete request */
	struct buf out; /* queued output */
	size_t out_sent;
};

/* Start serving a stream, and take ownership of it. c->owner must be set. */
void http_connection_open(struct http_connection *c, struct stream *stream);

/*
 * Close the socket, and call on_gone for an unanswered request. The memory stays valid until
 * http_connection_release.
 */
void http_connection_close(struct http_connection *c);

/* Free a closed connection, including c itself. */
void http_connection_release(struct http_connection *c);

/* Return whether output is queued or a request is incomplete. */
bool http_connection_is_stalled(const struct http_connection *c);

/*
 * Return whether a stalled connection has missed its deadline. The deadline starts stall_ms ahead.
 * Every 8 bytes transferred extend it by 1 ms, to at most stall_ms from now.
 */
bool http_connection_is_slow(struct http_connection *c);

/* Report the connection's memory usage to the server. */
void http_connection_hold(struct http_connection *c);

/*
 * Return whether the client has stopped sending and counts as gone: it has reset the connection, or
 * its request is_open_ended. This makes a system call only if the client has stopped sending.
 */
bool http_connection_is_abandoned(const struct http_connection *c);

/*
 * Write or queue output. If the client has gone, the connection closes at the end of the iteration,
 * so that on_gone never runs inside a call from the handler.
 */
void http_connection_write(struct http_connection *c, const struct iovec *parts, size_t count);

/* Write headers and a body. After a short write, the connection may take over body's memory. */
void http_connection_write_buf(struct http_connection *c, struct span head, struct buf *body);

/* Finish the current request, and go on to the next one or to closing the connection. */
void http_connection_answered(struct http_connection *c);

#endif
