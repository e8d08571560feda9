/*
 * Encodes the messages of the etcd v3 API from C structs into JSON, guided by each message's
 * protobuf-c descriptor.
 *
 * Every JSON response of paxosd passes through this code, so speed matters: each field reserves
 * buffer space once and is written in place. Large responses consist mostly of KeyValue messages,
 * which have a specialized encoder that bypasses json_write and takes half the time.
 */
#include <string.h>

#include "base/assert.h"
#include "base/num.h"
#include "codec/base64.h"
#include "codec/json/json_string.h"
#include "codec/json/json_write.h"
#include "codec/protocol/message.h"

#include "base/banned.h"

static void write_number(struct buf *out, uint64_t number, bool is_negative, bool is_quoted)
{
	char *room = buf_room(out, NUM_TEXT_BYTES), *to = room;

	if (room == NULL)
		return;
	if (is_quoted)
		*to++ = '"';
	if (is_negative)
		*to++ = '-';
	to += num_put(is_negative ? -number : number, to);
	if (is_quoted)
		*to++ = '"';
	buf_commit(out, (size_t)(to - room));
}

static void write_bytes(struct buf *out, struct span bytes)
{
	size_t size = base64_size(bytes.len);
	char *room = buf_room(out, size + 2);

	if (room == NULL)
		return;
	room[0] = '"';
	base64_encode(bytes, room + 1);
	room[size + 1] = '"';
	buf_commit(out, size + 2);
}

static void write_enum(struct buf *out, const ProtobufCEnumDescriptor *type, int number)
{
	const ProtobufCEnumValue *value = message_enum_value(type, number);

	if (value == NULL)
		write_number(out, (uint64_t)number, number < 0, false);
	else
		json_string_write(out, span_str(value->name));
}

/* --- KeyValue messages: one reservation, and a comma before every field. */

enum {
	KEY_VALUE_BYTES = 256 /* upper bound for all field names, numbers and punctuation */
};

static char *put_bytes(char *to, struct span name, struct span bytes)
{
	if (bytes.len == 0)
		return to;
	memcpy(to, name.data, name.len);
	to += name.len;
	base64_encode(bytes, to);
	to += base64_size(bytes.len);
	*to++ = '"';
	return to;
}

static char *put_number(char *to, struct span name, int64_t number)
{
	if (number == 0)
		return to;
	memcpy(to, name.data, name.len);
	to += name.len;
	if (number < 0)
		*to++ = '-';
	to += num_put(number < 0 ? -(uint64_t)number : (uint64_t)number, to);
	*to++ = '"';
	return to;
}

/*
 * Encode a KeyValue message in place. The put_ functions omit a field that is empty or 0, and
 * otherwise write the prefix, the value and the closing quote.
 */
static void write_key_value(struct buf *out, const Api__KeyValue *kv)
{
	struct span key = message_span(kv->key), value = message_span(kv->value);
	char *room = buf_room(out, KEY_VALUE_BYTES + base64_size(key.len) + base64_size(value.len));
	char *to = room;

	if (room == NULL)
		return;
	to = put_bytes(to, SPAN_LITERAL(",\"key\":\""), key);
	to = put_number(to, SPAN_LITERAL(",\"create_revision\":\""), kv->create_revision);
	to = put_number(to, SPAN_LITERAL(",\"mod_revision\":\""), kv->mod_revision);
	to = put_number(to, SPAN_LITERAL(",\"version\":\""), kv->version);
	to = put_bytes(to, SPAN_LITERAL(",\"value\":\""), value);
	to = put_number(to, SPAN_LITERAL(",\"lease\":\""), kv->lease);
	if (to == room)
		to++; /* no field was written, so there is no comma to overwrite */
	*room = '{'; /* overwrites the first comma */
	*to++ = '}';
	buf_commit(out, (size_t)(to - room));
}

/* --- All other messages. */

/*
 * Encode a singular field or a list item, which is stored at `place`. As the JSON mapping of
 * protobuf requires, 64-bit integers are quoted.
 */
static void write_value(struct buf *out, const ProtobufCFieldDescriptor *field, const void *place)
{
	const bool quoted = true, unquoted = false, never_negative = false;

	switch ((int)field->type) { /* the schema has no other types */
	case PROTOBUF_C_TYPE_INT64:
		write_number(out, *(const uint64_t *)place, *(const int64_t *)place < 0, quoted);
		return;
	case PROTOBUF_C_TYPE_UINT64:
		write_number(out, *(const uint64_t *)place, never_negative, quoted);
		return;
	case PROTOBUF_C_TYPE_UINT32:
		write_number(out, *(const uint32_t *)place, never_negative, unquoted);
		return;
	case PROTOBUF_C_TYPE_BOOL:
		buf_add_str(out, *(const protobuf_c_boolean *)place ? "true" : "false");
		return;
	case PROTOBUF_C_TYPE_STRING:
		json_string_write(out, span_str(*(char *const *)place));
		return;
	case PROTOBUF_C_TYPE_BYTES:
		write_bytes(out, message_span(*(const ProtobufCBinaryData *)place));
		return;
	case PROTOBUF_C_TYPE_MESSAGE:
		message_write(out, *(ProtobufCMessage *const *)place);
		return;
	case PROTOBUF_C_TYPE_ENUM:
		write_enum(out, field->descriptor, *(const int *)place);
		return;
	default:
		assert(!"a type that the schema does not use");
	}
}

/* Return whether a singular field has its default value, and is therefore omitted. */
static bool is_default(const ProtobufCFieldDescriptor *field, const void *place)
{
	switch ((int)field->type) { /* the schema has no other types */
	case PROTOBUF_C_TYPE_UINT32:
	case PROTOBUF_C_TYPE_BOOL:
	case PROTOBUF_C_TYPE_ENUM:
		return *(const uint32_t *)place == 0;
	case PROTOBUF_C_TYPE_STRING:
		return *(char *const *)place == NULL || **(char *const *)place == '\0';
	case PROTOBUF_C_TYPE_BYTES:
		return ((const ProtobufCBinaryData *)place)->len == 0;
	default: /* a 64-bit integer or a pointer to a message */
		return *(const uint64_t *)place == 0;
	}
}

static size_t item_size(const ProtobufCFieldDescriptor *field)
{
	if (field->type == PROTOBUF_C_TYPE_BYTES)
		return sizeof(ProtobufCBinaryData);
	return field->type == PROTOBUF_C_TYPE_ENUM ? sizeof(int) : sizeof(void *);
}

static void write_list(struct buf *out, const ProtobufCFieldDescriptor *field, const char *items,
		       size_t count)
{
	struct json_write j = json_writer(out, JSON_STYLE_GO);
	size_t size = item_size(field);

	json_begin_array(&j, NULL);
	for (size_t i = 0; i < count; i++) {
		json_key(&j, NULL);
		write_value(out, field, items + i * size);
	}
	json_end_array(&j);
}

/*
 * Return whether a singular field is left out: a member of a oneof that is not the chosen one, or
 * any other field with its default value.
 */
static bool is_omitted(const ProtobufCFieldDescriptor *field, const void *place,
		       const void *quantifier)
{
	if ((field->flags & PROTOBUF_C_FIELD_FLAG_ONEOF) != 0)
		return *(const uint32_t *)quantifier != field->id;
	return is_default(field, place);
}

void message_write(struct buf *out, const ProtobufCMessage *message)
{
	const ProtobufCMessageDescriptor *type = message->descriptor;
	const char *start = (const char *)message;
	struct json_write j = json_writer(out, JSON_STYLE_GO);

	if (type == &api__key_value__descriptor) {
		write_key_value(out, (const Api__KeyValue *)message);
		return;
	}
	json_begin_object(&j, NULL);
	for (unsigned i = 0; i < type->n_fields; i++) {
		const ProtobufCFieldDescriptor *field = &type->fields[i];
		const void *place = start + field->offset;
		/* For a list, this is its length; for a oneof, the ID of the chosen member. */
		const void *quantifier = start + field->quantifier_offset;

		if (field->label == PROTOBUF_C_LABEL_REPEATED) {
			/* An empty list is left out. */
			if (*(const size_t *)quantifier == 0)
				continue;
			json_key(&j, field->name);
			write_list(out, field, *(char *const *)place, *(const size_t *)quantifier);
			continue;
		}
		if (is_omitted(field, place, quantifier))
			continue;
		json_key(&j, field->name);
		write_value(out, field, place);
	}
	json_end_object(&j);
}
