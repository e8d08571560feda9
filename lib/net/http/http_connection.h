/*
 * One connection of a client, for http_server alone: bytes in, bytes out, and which of them belongs
 * to whom. What arrives is handed over in order; what cannot be written at once waits here.
 */
#ifndef NET_HTTP_HTTP_CONNECTION_H
#define NET_HTTP_HTTP_CONNECTION_H

#include "base/buf.h"
#include "net/http/http_budget.h"
#include "net/http/http_parse.h"
#include "net/http/http_server.h"
#include "net/socket.h"

enum http_state {
	HTTP_READING, /* for a request, or at rest */
	HTTP_HANDLING, /* the handler has the request */
	HTTP_STREAMING, /* and has begun a long answer */
	HTTP_LINGERING, /* all is said: until the client has heard it */
	HTTP_CLOSED,
};

enum {
	HTTP_READ_BYTES = 1 << 16
};

/* What the connections of a server share, and ask of it. */
struct http_owner {
	struct loop *loop;
	uint64_t stall_ms; /* as in struct http_server_config */
	bool is_draining;
	struct buf head; /* of the answer that is being written */
	char room[HTTP_READ_BYTES]; /* any connection reads into it, before it keeps the bytes */
	/*
	 * To be answered, now or later. parse.status is not 0 where it makes no sense, or is too
	 * large; origin is that of the page that asks, or empty.
	 */
	void (*on_request)(struct http_connection *c, struct span origin);
	void (*on_idle)(struct http_connection *c); /* it has no request, or a new one begins */
	void (*on_busy)(struct http_connection *c); /* its request is whole */
	/* What waits in its buffers. This or another connection may become broken by it. */
	void (*on_held)(struct http_connection *c, uint64_t request_bytes, uint64_t answer_bytes);
	void (*on_unfinished)(struct http_connection *c); /* to be resumed when the turn ends */
	void (*on_closed)(struct http_connection *c);
};

struct http_connection {
	struct http_request request;
	struct http_owner *owner;
	struct http_connection *next, **prev_next; /* in the server's list */
	struct http_connection *older, *newer; /* the server's, of those at rest */
	bool is_listed, is_used; /* used: it has had a request */
	void *peer; /* of http_server_adopt */
	struct address from; /* the client; its size is 0 if unknown */
	struct http_source *source; /* where it comes from; NULL: from this host */
	uint64_t held[HTTP_HELD_KINDS]; /* as the server knows it */
	struct loop_poll *poll;
	int fd;
	enum http_state state;
	bool is_taking; /* requests are being handed over further up the stack */
	const char *origin; /* of the page that asks, as the configuration has it; NULL: none */
	bool is_last; /* closes after the present answer */
	bool is_bare; /* HTTP/1.0: a stream has no chunks */
	bool is_head; /* the answer has no body */
	bool is_broken; /* a write failed: to be closed */
	unsigned events; /* what poll watches */
	uint64_t since_ms; /* at rest, or with a request that is not whole */
	uint64_t due_ms; /* while bytes wait, for the rest or for the client: when that ends */
	uint64_t written_bytes, acked_bytes; /* by the kernel, and by the client at the last look */
	struct http_parse parse;
	struct buf in; /* what belongs to requests that are not whole, or wait */
	struct buf out; /* what waits for the client */
	size_t out_sent;
};

/*
 * A descriptor that was accepted, for a connection that has its owner; false where it could not be
 * watched, and the caller keeps it.
 */
bool http_connection_open(struct http_connection *c, int fd);

/* At once, with on_gone where a request is open. The memory stays until http_connection_release. */
void http_connection_close(struct http_connection *c);
void http_connection_release(struct http_connection *c);

/*
 * Whether bytes wait for the client, or for the rest of a request; and whether the client has been
 * too slow with that: it has the time of a stall, and gains some with each byte.
 */
bool http_connection_is_stalled(const struct http_connection *c);
bool http_connection_is_slow(struct http_connection *c);

/* Tells the server how much memory there is for the client. */
void http_connection_hold(struct http_connection *c);

/* Goes on with requests that wait in `in`, or ends what a write found broken. */
void http_connection_resume(struct http_connection *c);

/*
 * Bytes for the client. Where they find it gone the connection ends at the end of the turn, so that
 * on_gone never comes in the middle of a call of the handler's.
 */
void http_connection_write(struct http_connection *c, const struct iovec *parts, size_t count);

/* A head and a body, whose memory the connection keeps where the client does not take it all. */
void http_connection_write_buf(struct http_connection *c, struct span head, struct buf *body);

/* The answer is written: what comes next? */
void http_connection_answered(struct http_connection *c);

#endif
