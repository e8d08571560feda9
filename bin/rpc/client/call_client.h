/*
 * The client's connection to one rpc server. It makes one request at a time, and connects on
 * demand. Each result says which of three things happened: the command finished, the command never
 * started, or the outcome is unknown.
 *
 *	client = call_client_new(&(struct call_client_config){ .loop = loop, .address = address,
 *			.connect_ms = 5000, .address_ms = 1000 });
 *	call_client_request(client, &events);
 *	...when call_client_is_ready(client), now or in on_ready...
 *	call_client_send(client, &start, arguments);
 *	call_client_write(client, piece);	// at most call_client_room(client) bytes
 */
#ifndef RPC_CLIENT_CALL_CLIENT_H
#define RPC_CLIENT_CALL_CLIENT_H

#include <stdint.h>

#include "codec/protocol/call.h"
#include "net/loop.h"
#include "net/tls/tls_credentials.h"

struct call_client;

struct call_client_config {
	struct loop *loop;
	struct span address; /* HOST:PORT or unix:PATH; copied */
	struct tls_credentials *tls; /* borrowed; NULL: plain text. Unix sockets never use it. */
	/* Limit for name lookup and connecting, and again for handshake and greeting. Required. */
	uint64_t connect_ms;
	uint64_t address_ms; /* limit for one address of a name, if further addresses remain */
};

enum call_outcome {
	CALL_COMPLETED, /* the command finished: see result->end */
	CALL_WAS_REFUSED, /* the server refused the call: see result->refused */
	CALL_NOT_SENT, /* the call was never sent: result->why */
	CALL_LOST /* the connection ended, and the outcome is unknown: result->why */
};

struct call_result {
	enum call_outcome outcome;
	struct call_end end;
	struct call_refused refused;
	int error; /* for CALL_NOT_SENT: -EACCES if access was denied, -ETIMEDOUT for no greeting */
	const char *why;
};

struct call_events {
	void (*on_ready)(void *arg); /* the server has greeted: send the call, or drop it */
	/* Receive a piece of standard output (stream 1) or standard error (stream 2). */
	void (*on_output)(void *arg, int stream, struct span piece);
	void (*on_room)(void *arg); /* more input can be written; may be NULL */
	void (*on_job)(void *arg, const struct call_job *job); /* only for a job request */
	void (*on_end)(void *arg, const struct call_result *result); /* the last callback */
	void *arg;
};

/* Create a client. It does not connect until the first request. */
struct call_client *call_client_new(const struct call_client_config *config);

/*
 * Free the client and its request without callbacks. The server sees a disconnect. Accepts NULL.
 */
void call_client_free(struct call_client *c);

/*
 * Create a request, and start connecting if necessary. Nothing is sent, and no callback runs before
 * this returns. on_ready is called only if the client is not ready yet. The client must not have
 * a request already.
 */
void call_client_request(struct call_client *c, const struct call_events *events);

/* Replace the callbacks of a request that has not been sent, to use it for another call. */
void call_client_redirect(struct call_client *c, const struct call_events *events);

/* Return whether a request exists. It lasts until on_end is called, or until it is dropped. */
bool call_client_has_request(const struct call_client *c);

/* Return whether the server has greeted this client on the current connection. */
bool call_client_is_ready(const struct call_client *c);

/* Return that greeting. The client must be ready. */
const struct call_hello *call_client_hello(const struct call_client *c);

/* Return a view of the CALL_SCOPE_BYTES of key scope in that greeting. The client must be ready. */
struct span call_client_scope(const struct call_client *c);

/* Return a view of the CALL_SERVER_ID_BYTES that identify the server. The client must be ready. */
struct span call_client_server_id(const struct call_client *c);

/*
 * Send the call, once. The client must be ready. start and arguments are copied. arguments has
 * start->count elements.
 */
void call_client_send(struct call_client *c, const struct call_start *start,
		      const char *const *arguments);

/* Send a job request instead of a call. The client must be ready, and on_job must be set. */
void call_client_send_job_request(struct call_client *c, const struct call_job_request *request);

/* Return whether the call has been sent, so that its command may be running. */
bool call_client_is_sent(const struct call_client *c);

/* Return how many bytes of input may be written now. After 0, wait for on_room. */
size_t call_client_room(const struct call_client *c);

/* Send input for a call that has been sent. bytes is copied, and must fit call_client_room. */
void call_client_write(struct call_client *c, struct span bytes);

/* Send the end of input for a call that has been sent. */
void call_client_end_input(struct call_client *c);

/* Terminate the command of a call that has been sent; on_end follows. */
void call_client_cancel(struct call_client *c);

/*
 * Abandon the request, if any, without further callbacks. If it has been sent, the server is asked
 * to terminate its command.
 */
void call_client_drop(struct call_client *c);

/*
 * Check that the server still responds. If it sends nothing within timeout_ms, the connection is
 * closed and its call ends with CALL_LOST. The client must be ready. Do nothing if a probe is
 * already in progress.
 */
void call_client_probe(struct call_client *c, uint64_t timeout_ms);

/*
 * Close the connection, and abandon the request, if any, without callbacks or a cancellation. The
 * server treats its call like that of a client that has died. A later request connects again. Do
 * not call this from a callback of the client.
 */
void call_client_close(struct call_client *c);

/* Return the configured address, which the client owns. */
const char *call_client_address(const struct call_client *c);

#endif
