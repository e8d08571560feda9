/*
 * Programs as calls of the etcd v3 JSON API, its answers as replies, and what its refusals mean.
 * The messages are those of codec/protocol/message.
 *
 *	struct arena arena = ARENA_INIT;
 *	struct etcd_call call = etcd_call_of(&program, false, &arena);
 *	if (cluster_ask(cluster, &call, &answer, &err) == STORE_DONE)
 *		r = etcd_reply(&reply, answer.message, &err);
 *	arena_release(&arena);
 */
#ifndef CLIENT_ETCD_ETCD_H
#define CLIENT_ETCD_ETCD_H

#include <stdbool.h>
#include <stdint.h>

#include "base/arena.h"
#include "base/err.h"
#include "base/limit.h"
#include "base/span.h"
#include "client/store.h"
#include "codec/protocol/message.h"
#include "core/kv/program.h"
#include "core/kv/reply.h"

enum etcd_kind {
	ETCD_READ, /* changes nothing */
	ETCD_IDEMPOTENT, /* a change that can be asked for twice */
	ETCD_WRITE
};

struct etcd_call {
	const char *path;
	const ProtobufCMessage *request; /* NULL: with nothing in it */
	const ProtobufCMessageDescriptor *answer; /* its type */
	enum etcd_kind kind;
	struct arena *arena; /* for the answer */
};

/* The initialiser of one that may be asked for twice: message is the request, TYPE its name. */
#define ETCD_CALL(url, TYPE, message) \
	{ \
		.path = (url), .request = &(message).base, \
		.answer = &api__##TYPE##_response__descriptor, .kind = ETCD_IDEMPOTENT \
	}

/*
 * The call for a program; its request is in the arena and has views of the program. A range that
 * may be stale is answered by the server that is asked, from what it has.
 */
struct etcd_call etcd_call_of(const struct kv_program *program, bool may_be_stale,
			      struct arena *arena);

/* Whether a program changes nothing. */
bool etcd_is_read(const struct kv_program *program);

/*
 * Fills the reply from the answer to such a call. The items are views of the answer. -EBADMSG where
 * it is of no store.
 */
int etcd_reply(struct kv_reply *reply, const ProtobufCMessage *answer, struct err *err)
	__attribute__((warn_unused_result));

/* A key of an answer; all empty for NULL. */
struct kv_item etcd_item(const Api__KeyValue *kv);

/* What each answer begins with: who answered, and where its store stood. NULL: it has none. */
const Api__ResponseHeader *etcd_header(const ProtobufCMessage *answer);

/* What an answer other than 200 means. */
struct etcd_refusal {
	enum store_result result; /* of a write that was sent once */
	bool is_retryable; /* nothing happened, and another server, or this one later, may do it */
	bool is_reply_lost; /* it was taken, but there is no answer to it, and will be none */
	enum kv_error error; /* KV_OK where core/kv has no such error */
	char text[LIMIT_ERR_BYTES];
};

/* The text of a server as tools show it: without its prefixes, and with what the user can do. */
void etcd_refusal_text(char out[static LIMIT_ERR_BYTES], struct span text);

void etcd_refusal_of(struct etcd_refusal *out, unsigned status, struct span body);

/* Whether a text of the API refuses the user, not the request. */
bool etcd_is_denied(struct span text);

#endif
