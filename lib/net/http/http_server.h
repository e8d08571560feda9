/*
 * A server of HTTP/1.1 on the loop, for answers that may take their time.
 *
 *	server = http_server_new(&(struct http_server_config){ .loop = loop, .handler = ask });
 *	r = http_server_listen(server, &address, &bound);
 *
 *	static void ask(void *arg, struct http_request *request)
 *	{
 *		request->user = remember(request->body);          // views end with this call
 *		request->on_gone = forget;
 *	}
 *	...any time later...
 *	http_reply(request, 200, "application/json", body);       // request ends here
 *
 * A connection has one request at a time; those that a client sends ahead wait. The request belongs
 * to the server: it lives from the call of the handler until it is answered, or until on_gone has
 * told that the client hung up, or until http_drop. One read and one write a request; a connection
 * at rest keeps no buffer. TCP's half-closed connections count as hung up.
 */
#ifndef NET_HTTP_HTTP_SERVER_H
#define NET_HTTP_HTTP_SERVER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/span.h"
#include "cli/opt.h"
#include "net/address.h"
#include "net/loop.h"

struct http_server;
struct http_connection;
struct http_request;

typedef void http_handler(void *arg, struct http_request *request);
typedef void http_gone_fn(struct http_request *request);

/* No connection can be taken for now: a negative errno, once until one is. */
typedef void http_warning_fn(void *arg, int error);

/*
 * A connection limit was reached. The connection of the client at address (NULL if unknown) was
 * either evicted to make room, or refused.
 */
typedef void http_full_fn(void *arg, const struct address *address, bool is_evicted);

struct http_request {
	/* Views that are valid while the handler runs. Whatever the method, the body is whole. */
	struct span method, path, query, authorization, idempotency_key, body;
	uint64_t timeout_ms; /* what the client allows (Grpc-Timeout); 0: nothing said */
	bool requires_leader; /* the client sent the gRPC metadata "hasleader: true" */
	/* For the handler, before it answers: */
	const char *headers; /* more lines of the answer, each with its "\r\n"; NULL: none */
	bool is_anonymous; /* the client has not authenticated: see connections_max */
	void *user;
	http_gone_fn *on_gone; /* the client hung up: do not answer; never inside a call of yours */
	http_gone_fn *on_drained; /* nothing of a stream waits any more; the same. May be NULL */
	struct http_connection *connection; /* private */
	uint64_t kept_bytes; /* private */
};

struct http_server_config {
	struct loop *loop;
	http_handler *handler;
	http_handler *on_too_large; /* answers instead where a body is; NULL: status 413 */
	void *arg; /* of both */
	http_warning_fn *on_warning; /* may be NULL */
	void *warning_arg;
	http_full_fn *on_full; /* may be NULL */
	void *full_arg;
	void (*forget_peer)(void *peer); /* of http_server_adopt; may be NULL */
	/*
	 * Websites whose pages may ask, such as "http://localhost:3000"; "*" is all. Others get
	 * status 403: what a browser has open must not use a server that its user can reach.
	 */
	const struct opt_texts *origins; /* NULL: none */
	/*
	 * At this limit, a new connection evicts the one that has been idle longest, for at least a
	 * second. Failing that, it evicts the oldest whose latest request is_anonymous, or else one
	 * that is between requests, from an address with more connections than its own. Otherwise
	 * it gets status 503. 0: http_default_connections_max.
	 */
	uint32_t connections_max;
	uint64_t idle_ms; /* a connection at rest is closed after this; 0: an hour */
	uint64_t stall_ms; /* how far a request or answer may be behind 8 KB a second; 0: 30 s */
};

/* Return half of the file descriptor limit, but at most LIMIT_HTTP_CONNECTIONS. */
uint32_t http_default_connections_max(void);

struct http_server *http_server_new(const struct http_server_config *config);

/* Everything ends at once; on_gone is called for what was not answered. NULL is fine. */
void http_server_free(struct http_server *server);

/* As listener_add does; until http_server_drain. */
int http_server_listen(struct http_server *server, const struct address_list *list,
		       struct address_list *bound_out, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Serves a connection that somebody else has accepted; the descriptor is the server's. from is
 * NULL where it is this host, and the peer what is known of it, for http_peer_of.
 */
void http_server_adopt(struct http_server *server, int fd, const struct address *from, void *peer);

/*
 * Takes no new connections, closes those at rest, and the others after their answer. Streams are
 * ended by who feeds them.
 */
void http_server_drain(struct http_server *server);

/* Connections that are open, and those of them whose request waits for its answer. */
size_t http_server_connections(const struct http_server *server);
size_t http_server_waiting(const struct http_server *server);

/* Of http_server_adopt, or NULL. */
void *http_peer_of(const struct http_request *request);

/* Return the address of the client, valid as long as the request, or NULL if it is unknown. */
const struct address *http_peer_address(const struct http_request *request);

/* Whether it came from this host; asks the system. */
bool http_is_local_peer(const struct http_request *request);

/* Where its client has found this host; false if that is gone. */
bool http_own_address(const struct http_request *request, struct address *out);

/* Answers; head and body leave in one write. The content type is NULL where there is no body. */
void http_reply(struct http_request *request, unsigned status, const char *content_type,
		struct span body);

/*
 * The same for a body that may be large: what the client does not take at once is not copied, for
 * the connection may take the buffer's memory over.
 */
void http_reply_buf(struct http_request *request, unsigned status, const char *content_type,
		    struct buf *body);

/* An answer of many pieces: the head (status 200) now, then chunks. */
void http_stream_start(struct http_request *request, const char *content_type);

/*
 * Exactly one HTTP chunk, in one write where the client reads. 0, or -EMSGSIZE where it would have
 * to wait behind more than LIMIT_HTTP_QUEUE_BYTES: then nothing was added.
 */
int http_stream_send(struct http_request *request, struct span chunk);

/* The last chunk; the request ends here. */
void http_stream_end(struct http_request *request);

/* Bytes that the client has not taken yet. */
size_t http_stream_queued_bytes(const struct http_request *request);

/*
 * How much memory is kept for the rest of the answer until it ends. It counts as an answer that the
 * client has not taken: where all of them are too large, the slowest client is given up.
 */
void http_keep(struct http_request *request, uint64_t bytes);

/* Closes the connection without another word; on_gone is not called. The request ends here. */
void http_drop(struct http_request *request);

#endif
