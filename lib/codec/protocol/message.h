/*
 * The messages of the store's API (proto/api.proto) between JSON and C structs, by the rules of the
 * etcd v3 gateway, whose clients compare bytes.
 *
 *	ProtobufCMessage *message;
 *	r = message_read(&api__put_request__descriptor, &body, &arena, &message, &err);
 *	put = (const Api__PutRequest *)message;
 *	...
 *	message_write(&reply, &response.base);
 *
 * Reading: names as in the schema or in lowerCamel; 64-bit numbers as numbers or strings; bytes as
 * base64; enums by name or number, but none that is not in the schema; null and unknown fields are
 * ignored. Writing: names and order of the schema, 64-bit numbers as strings, what is 0, false or
 * empty not at all.
 *
 * Structs live in the arena and need no release. A list that is empty may have no array.
 */
#ifndef CODEC_PROTOCOL_MESSAGE_H
#define CODEC_PROTOCOL_MESSAGE_H

#include <api.pb-c.h>

#include "base/arena.h"
#include "base/assert.h"
#include "base/buf.h"
#include "base/err.h"
#include "base/span.h"

enum {
	LIMIT_API_LIST = 4096 /* items of a list in a request of the store's API */
};

/*
 * Reads the first message of *body and cuts it off: a body may hold several, one behind the other.
 * -ENODATA where none is left, which in an only request means that all of it is as by default
 * (message_empty); -EMSGSIZE for a list longer than LIMIT_API_LIST; else -EBADMSG. The reasons are
 * in the words of the gateway where it is about types and values.
 */
int message_read(const ProtobufCMessageDescriptor *type, struct span *body, struct arena *arena,
		 ProtobufCMessage **message_out, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Reads the answer of a server, in which lists may be as long as they are: the message, or a line
 * of a stream of them, {"result": the message}. NULL with a reason where it is none, but a failure
 * (Api__Failure, Api__StreamFailure) or no JSON.
 */
const ProtobufCMessage *message_read_answer(const ProtobufCMessageDescriptor *type,
					    struct span text, struct arena *arena, struct err *err);

/* A message with nothing in it. */
ProtobufCMessage *message_empty(const ProtobufCMessageDescriptor *type, struct arena *arena)
	__attribute__((returns_nonnull));

/* Appends the message as an object, without a newline. */
void message_write(struct buf *out, const ProtobufCMessage *message);

/* Numbers below 0 mean the same as none. */
static inline uint64_t message_number(int64_t number)
{
	return number > 0 ? (uint64_t)number : 0;
}

static inline struct span message_span(ProtobufCBinaryData bytes)
{
	return span_of(bytes.data, bytes.len);
}

/* Views for a message that is only written: the bytes stay the caller's and unchanged. */
static inline ProtobufCBinaryData message_bytes(struct span bytes)
{
	return (ProtobufCBinaryData){ .len = bytes.len, .data = (uint8_t *)(uintptr_t)bytes.data };
}

static inline char *message_text(const char *text)
{
	return (char *)(uintptr_t)text;
}

#endif
