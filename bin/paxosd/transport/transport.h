/*
 * The interface between the handlers of paxosd's API and the transports (JSON and gRPC) that carry
 * its messages.
 *
 * A transport creates and owns a struct api_request for each call of an API method. The handler
 * responds through the functions of struct api_transport, in one of three ways:
 *
 *	one message             answer, or answer_encoded
 *	a stream of messages    start_stream, send..., finish
 *	one message in pieces   start_pieces, send_piece..., finish
 *
 * To report an error, the handler calls `fail`, either instead of a response or to end a stream.
 * After start_pieces, the only way to report an error is `drop`, which aborts the response.
 *
 * The request ends with answer, answer_encoded, fail, finish or drop. If the client goes away or
 * its deadline passes first, the request ends when its on_gone callback returns. Handlers use the
 * wrappers in bin/paxosd/api/call.h for the functions that have one.
 */
#ifndef PAXOSD_TRANSPORT_TRANSPORT_H
#define PAXOSD_TRANSPORT_TRANSPORT_H

#include <stddef.h>
#include <stdint.h>

#include "base/arena.h"
#include "base/buf.h"
#include "base/err.h"
#include "base/span.h"
#include "codec/protocol/message.h"
#include "net/address.h"

struct api_request;
struct tls_session;

/* The gRPC status codes that responses use. */
enum api_code {
	API_OK = 0,
	API_CANCELED = 1,
	API_UNKNOWN = 2,
	API_INVALID_ARGUMENT = 3,
	API_DEADLINE_EXCEEDED = 4,
	API_NOT_FOUND = 5,
	API_PERMISSION_DENIED = 7,
	API_RESOURCE_EXHAUSTED = 8,
	API_FAILED_PRECONDITION = 9,
	API_INTERNAL = 13,
	API_UNAVAILABLE = 14
};

struct api_error {
	enum api_code code;
	const char *text;
	const char *reason; /* an extension that a transport may omit; "" if there is none */
	const char *hint; /* the remedy; likewise */
};

enum {
	API_PIECES_BYTES_MAX = INT32_MAX /* the largest total size that start_pieces accepts */
};

/* The fields of a range response that follow its items. */
struct api_range_end {
	bool has_items, has_more;
	uint64_t count;
};

/* The file format that a client expects from Maintenance/Snapshot. */
enum api_snapshot_format {
	API_SNAPSHOT_HOLDFAST,
	API_SNAPSHOT_ETCD
};

typedef void api_request_fn(struct api_request *request);

struct api_transport {
	enum api_code malformed_code; /* of the error for a request that cannot be decoded */

	/* --- The client */

	/* Return the client's address, or NULL if it is unknown. */
	const struct address *(*address)(const struct api_request *request);
	/* Store the local address to which the client connected. Return false on failure. */
	bool (*own_address)(const struct api_request *request, struct address *out);
	/* Return the TLS session, or NULL for plain text. */
	const struct tls_session *(*tls)(const struct api_request *request);
	/* Return whether the client is on this host. This may make system calls. */
	bool (*is_local)(const struct api_request *request);
	/* Declare whether the client has authenticated. Anonymous clients are evicted first. */
	void (*set_anonymous)(struct api_request *request, bool is_anonymous);

	/* --- Input */

	/*
	 * Keep the token until the request ends, and the input until it has been read. That input
	 * counts against the server's budget for incomplete requests, and none is decompressed
	 * until the next receive. Call it at most once each time that the transport passes control.
	 */
	api_request_fn *hold;
	/*
	 * Decode the next message into the arena. Unread input holds the client back. Return 0 or:
	 *
	 *	-EAGAIN		no message has arrived yet; on_input follows
	 *	-ENODATA	the input has ended
	 *	-EMSGSIZE	the message has too many elements
	 *	-EDOM		an enum has an undefined value; err says which
	 *	-EBADMSG	the message is malformed; err says why
	 */
	int (*receive)(struct api_request *request, const ProtobufCMessageDescriptor *type,
		       struct arena *arena, ProtobufCMessage **message_out, struct err *err);
	/* Put back a request's only message, before control returns to the transport. */
	api_request_fn *unread;

	/* --- Output. A function that returns -EMSGSIZE has sent nothing and ended nothing. */

	int (*answer)(struct api_request *request, const ProtobufCMessage *message);
	void (*fail)(struct api_request *request, const struct api_error *error);
	api_request_fn *start_stream;
	int (*send)(struct api_request *request, const ProtobufCMessage *message);
	/* Like send, for a message in protobuf encoding, in two parts. NULL for other encodings. */
	int (*send_protobuf)(struct api_request *request, struct span head, struct span tail);
	api_request_fn *finish;
	/* Break off the response, so that the client sees an error. on_gone is not called. */
	api_request_fn *drop;
	/* Return the number of bytes that wait for the client to read them. */
	size_t (*queued_bytes)(const struct api_request *request);
	/* Declare the memory held for this response, which then counts as unsent output. */
	void (*keep)(struct api_request *request, uint64_t bytes);

	/* --- A range response in pieces. The encode functions append a part of it to out. */

	void (*encode_range_begin)(struct buf *out, const Api__ResponseHeader *header);
	void (*encode_range_end)(struct buf *out, const struct api_range_end *end);
	/* Only for a transport whose start_pieces ignores the total size; otherwise NULL. */
	void (*encode_range_item)(struct buf *out, const Api__KeyValue *item, bool is_first);
	/* Only for the others: return an item's encoded size, and send some items as a piece. */
	size_t (*range_item_bytes)(const Api__KeyValue *item);
	int (*send_range_items)(struct api_request *request, Api__KeyValue **items, size_t count);
	/* An item of the list of leases, which begins and ends like a range. */
	void (*encode_lease)(struct buf *out, const Api__LeaseStatus *item, bool is_first);
	/* Respond with a complete encoding. It may take body's memory; the caller releases body. */
	void (*answer_encoded)(struct api_request *request, struct buf *body);
	void (*start_pieces)(struct api_request *request, uint64_t total_bytes);
	int (*send_piece)(struct api_request *request, struct span piece); /* not empty */
};

struct api_request {
	const struct api_transport *transport;
	struct span token; /* or empty; valid until control returns to the transport, or see hold */
	uint64_t timeout_ms; /* the client's timeout; 0: none */
	bool requires_leader; /* the client sent the metadata "hasleader: true" */
	enum api_snapshot_format snapshot_format;
	size_t message_bytes; /* the size in which the last received message arrived */
	/* Set by the API. The callbacks never run inside a call of a transport's function. */
	uint64_t user_key; /* a hash of the user's name, set before set_anonymous; 0: none */
	void *user;
	api_request_fn *on_gone; /* the client has canceled the request or disconnected */
	api_request_fn *on_input; /* receive, after -EAGAIN, has something to return; may be NULL */
	api_request_fn *on_drained; /* the queued output has been sent; may be NULL */
};

#endif
