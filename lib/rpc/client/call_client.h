/*
 * Calls to one server, over one connection that is made when the first of them wants it. What comes
 * of a call is told exactly: that its command ended, that it never started, or that nobody knows.
 *
 *	client = call_client_new(&(struct call_client_config){ .loop = loop, .address = address });
 *	call = call_client_request(client, &events);
 *	...when call_client_is_ready(client), now or in on_ready...
 *	call_client_send(call, &start, arguments);
 *	call_client_write(call, piece);			// at most call_client_room(call) bytes
 */
#ifndef RPC_CLIENT_CALL_CLIENT_H
#define RPC_CLIENT_CALL_CLIENT_H

#include <stdbool.h>
#include <stdint.h>

#include "codec/protocol/call.h"
#include "net/loop.h"
#include "net/tls/tls.h"

struct call_client;
struct call_request; /* valid until its on_end returns, or until call_client_drop */

struct call_client_config {
	struct loop *loop;
	struct span address; /* HOST:PORT or unix:PATH; copied */
	struct tls *tls; /* the caller's; NULL: none */
	/* Limit for name lookup and connecting, and again for the server's greeting. */
	uint64_t connect_ms;
	uint64_t address_ms; /* limit for one address of a name, if further addresses remain */
};

/* What came of a call. */
enum call_outcome {
	CALL_COMPLETED, /* result->end */
	CALL_WAS_REFUSED, /* result->refused: it never started */
	CALL_NOT_SENT, /* the call was never sent: result->why */
	CALL_LOST /* the connection ended before the command: result->why */
};

struct call_result {
	enum call_outcome outcome;
	struct call_end end;
	struct call_refused refused;
	int error; /* of CALL_NOT_SENT: -EACCES where one side does not let the other in */
	const char *why;
};

struct call_events {
	void (*on_ready)(void *arg); /* the server has greeted: send the call, or drop it */
	/* What it wrote on 1 or 2; the next piece comes when this one is done with. */
	void (*on_output)(void *arg, int stream, struct span piece);
	void (*on_room)(void *arg); /* for more input; may be NULL */
	void (*on_end)(void *arg, const struct call_result *result); /* once, and the last */
	void *arg;
};

struct call_client *call_client_new(const struct call_client_config *config);

/* Without another word to its calls; their commands end. NULL is fine. */
void call_client_free(struct call_client *c);

/*
 * Create a request, and start connecting if necessary. Nothing is sent, and no callback runs before
 * this returns. on_ready is called only if the client is not ready yet.
 */
struct call_request *call_client_request(struct call_client *c, const struct call_events *events);

/* Return whether the server has greeted this client on the current connection. */
bool call_client_is_ready(const struct call_client *c);

/* Return a view of the CALL_SCOPE_BYTES of key scope in that greeting. The client must be ready. */
struct span call_client_scope(const struct call_client *c);

/* Send the call, once. The client must be ready. start and arguments are copied. */
void call_client_send(struct call_request *r, const struct call_start *start,
		      const char *const *arguments);

/* Return whether the call has been sent, so that its command may be running. */
bool call_client_is_sent(const struct call_request *r);

/* How many bytes of input may be written now; on_room tells when there is room again. */
size_t call_client_room(const struct call_request *r);
void call_client_write(struct call_request *r, struct span bytes);
void call_client_end_input(struct call_request *r);

/* Terminate the command of a call that has been sent; on_end follows. */
void call_client_cancel(struct call_request *r);

/* Abandon a request without further callbacks. If it has been sent, its command is terminated. */
void call_client_drop(struct call_request *r);

/*
 * Check that the server still responds. If it sends nothing within timeout_ms, the connection is
 * closed and its calls end with CALL_LOST. The client must be ready.
 */
void call_client_probe(struct call_client *c, uint64_t timeout_ms);

/* As it was given. */
const char *call_client_address(const struct call_client *c);

#endif
