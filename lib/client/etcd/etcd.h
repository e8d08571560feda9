/*
 * Converts between core/kv programs and the etcd v3 JSON API, and classifies the API's errors. The
 * message types come from codec/protocol/message.
 *
 *	struct arena arena = ARENA_INIT;
 *	struct etcd_call call = etcd_call_of(&program, false, &arena);
 *	if (endpoints_request(cluster, &call, &response, &err) == STORE_DONE)
 *		r = etcd_reply(&reply, response.message, &err);
 *	arena_release(&arena);
 */
#ifndef CLIENT_ETCD_ETCD_H
#define CLIENT_ETCD_ETCD_H

#include <stdint.h>

#include "base/arena.h"
#include "base/err.h"
#include "base/limit.h"
#include "base/span.h"
#include "client/store.h"
#include "codec/protocol/message.h"
#include "core/kv/request/program.h"
#include "core/kv/request/reply.h"

enum etcd_kind {
	ETCD_READ, /* changes nothing */
	ETCD_IDEMPOTENT, /* a change that is safe to send twice */
	ETCD_WRITE /* a change that is not resent once it may have been applied */
};

struct etcd_call {
	const char *path; /* URL path, such as "/v3/kv/range" */
	const ProtobufCMessage *request; /* NULL: an empty request */
	const ProtobufCMessageDescriptor *answer; /* type of the response */
	enum etcd_kind kind;
	bool is_urgent; /* send further copies while it is unanswered; not for ETCD_WRITE */
	struct arena *arena; /* holds the response */
};

/*
 * Initializer for an idempotent call. url is the path, message is the request struct, and TYPE
 * names the call, such as lease_grant. The caller must also set the arena.
 */
#define ETCD_CALL(url, TYPE, message) \
	{ .path = (url), \
	  .request = &(message).base, \
	  .answer = &api__##TYPE##_response__descriptor, \
	  .kind = ETCD_IDEMPOTENT }

/*
 * Build the call for a program, which must not be empty. The request is allocated in arena and
 * points into the program. With may_be_stale, a standalone range read is served from the contacted
 * server's local state.
 */
struct etcd_call etcd_call_of(const struct kv_program *program, bool may_be_stale,
			      struct arena *arena);

/* Return whether a program is read-only. */
bool etcd_is_read(const struct kv_program *program);

/* Return -EBADMSG unless the response to such a call has a result for each operation that ran. */
[[nodiscard]] int etcd_check_results(const struct etcd_call *call, const ProtobufCMessage *answer,
				     struct err *err);

/*
 * Fill reply from the response to such a call. The items point into the response. Return -EBADMSG
 * if it is not a valid API response.
 */
[[nodiscard]] int etcd_reply(struct kv_reply *reply, const ProtobufCMessage *answer,
			     struct err *err);

/* Convert a key-value message to an item that points into it. NULL gives an empty item. */
struct kv_item etcd_item(const Api__KeyValue *kv);

/* Return a response's header, which identifies the server and its revision, or NULL. */
const Api__ResponseHeader *etcd_header(const ProtobufCMessage *answer);

/* The classification of an error response. */
struct etcd_refusal {
	enum store_result result; /* the result for a write that was sent once */
	bool is_retryable; /* no effect; another server or a later attempt may succeed */
	bool is_reply_lost; /* it may have been applied, and a retry would get no result */
	bool is_tls_refused; /* a proxy refused the client's certificate */
	bool lacks_leader;
	enum kv_error error; /* KV_OK if core/kv has no corresponding error */
	struct err why;
};

/* Format a server's error text for users: strip its prefixes and add a hint if one applies. */
void etcd_refusal_explain(struct span text, struct err *err);

/* Classify an error response from its HTTP status and body. */
void etcd_refusal_of(struct etcd_refusal *out, unsigned status, struct span body);

/* Return whether an API error text reports an authentication or authorization failure. */
bool etcd_is_denied(struct span text);

#endif
