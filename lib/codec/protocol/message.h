/*
 * Converts the messages of the etcd v3 API (proto/api.proto) between JSON and C structs. The JSON
 * is encoded as etcd's own HTTP gateway encodes it, because some clients compare responses byte for
 * byte.
 *
 *	ProtobufCMessage *message;
 *	r = message_read(&api__put_request__descriptor, &body, &arena, &message, &err);
 *	put = (const Api__PutRequest *)message;
 *	...
 *	message_write(&reply, &response.base);
 *
 * When reading:
 * - Field names are as in the schema or in lowerCamelCase.
 * - 64-bit integers are numbers or strings, and bytes are base64.
 * - Enums are names or numbers, and must be defined in the schema. As an exception, an unknown
 *   number for a sort order means NONE.
 * - Null values and unknown fields are ignored.
 *
 * When writing, fields have the names and order of the schema, 64-bit integers are strings, and
 * fields that are 0, false or empty are omitted, except for the selected member of a oneof.
 *
 * Decoded structs are allocated in the caller's arena. The array of an empty list may be NULL.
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
	LIMIT_API_LIST = 4096 /* maximum number of items in a list in a request */
};

/*
 * Decode the first message in *body and advance *body past it; a body can contain several. Error
 * messages about types and values match those of the gateway. Return 0 or:
 *
 *	-ENODATA	no message remains; for a single request, use message_empty instead
 *	-EMSGSIZE	a list has more than LIMIT_API_LIST items
 *	-EBADMSG	the message is malformed
 */
[[nodiscard]] int message_read(const ProtobufCMessageDescriptor *type, struct span *body,
			       struct arena *arena, ProtobufCMessage **message_out,
			       struct err *err);

/*
 * Decode a server's response, without limiting the length of lists. text is either the message or
 * one line of a stream, {"result": message}. Return NULL and set err if it is malformed or is an
 * error response (Api__Failure or Api__StreamFailure).
 */
const ProtobufCMessage *message_read_answer(const ProtobufCMessageDescriptor *type,
					    struct span text, struct arena *arena, struct err *err);

/* Allocate a message whose fields all have their default values. */
ProtobufCMessage *message_empty(const ProtobufCMessageDescriptor *type, struct arena *arena)
	__attribute__((returns_nonnull));

/* Append the message as a JSON object, without a newline. Use buf_error to detect overflow. */
void message_write(struct buf *out, const ProtobufCMessage *message);

/* Return the value of an enum that has this number, or NULL. */
const ProtobufCEnumValue *message_enum_value(const ProtobufCEnumDescriptor *type, int number);

/* Convert an API integer to unsigned, treating a negative value as 0 (unset). */
static inline uint64_t message_number(int64_t number)
{
	return number > 0 ? (uint64_t)number : 0;
}

/* Return a view of a bytes field. */
static inline struct span message_span(ProtobufCBinaryData bytes)
{
	return span_of(bytes.data, bytes.len);
}

/*
 * Wrap bytes or a string, without copying, for a message that is only written. The caller keeps
 * ownership, and the data is not modified.
 */
static inline ProtobufCBinaryData message_bytes(struct span bytes)
{
	return (ProtobufCBinaryData){ .len = bytes.len, .data = (uint8_t *)(uintptr_t)bytes.data };
}

static inline char *message_text(const char *text)
{
	return (char *)(uintptr_t)text;
}

#endif
