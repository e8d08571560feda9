/*
 * Encodes, validates and decodes the Protocol Buffers messages of the etcd v3 API.
 *
 * The protobuf-c library is not safe on hostile input. A first pass, which allocates nothing,
 * therefore validates the wire format (protobuf.dev/programming-guides/encoding) against the
 * message descriptor, and only then does protobuf-c decode the message. LIMIT_PROTOBUF_DEPTH bounds
 * the recursion of both passes.
 */
#include "codec/protocol/protobuf.h"

#include <errno.h>
#include <string.h>

#include "base/assert.h"
#include "codec/protocol/flat_message.h"

#include "base/banned.h"

enum {
	TYPE_FIELDS_MAX = 32 /* more than any message of the schema has */
};

struct checker {
	size_t field_count;
	size_t depth;
	struct err *err;
};

static int check_message(struct checker *c, const ProtobufCMessageDescriptor *type,
			 struct span bytes);

static int malformed(struct checker *c, const char *name)
{
	return err_set(c->err, -EBADMSG, "holdfast: malformed protobuf encoding of %s", name);
}

static bool is_varint(const ProtobufCFieldDescriptor *field)
{
	return field->type != PROTOBUF_C_TYPE_STRING && field->type != PROTOBUF_C_TYPE_BYTES &&
	       field->type != PROTOBUF_C_TYPE_MESSAGE; /* the schema has no fixed-width types */
}

static int count_field(struct checker *c)
{
	if (++c->field_count > LIMIT_PROTOBUF_FIELDS)
		return err_set(c->err, -EMSGSIZE, "more than %d fields", LIMIT_PROTOBUF_FIELDS);
	return 0;
}

static int check_enum(struct checker *c, const ProtobufCFieldDescriptor *field, uint64_t number)
{
	if (number <= INT32_MAX && message_enum_value(field->descriptor, (int)number) != NULL)
		return 0;
	if (field->descriptor == &api__range_request__sort_order__descriptor ||
	    field->descriptor == &api__range_request__sort_target__descriptor)
		return err_set(c->err, -EDOM, "etcdserver: invalid sort option");
	return err_set(c->err, -EDOM, "holdfast: unknown value %d for %s", (int)number,
		       field->name);
}

/* Check a singular field or a list item. *count is the number of its earlier occurrences. */
static int check_value(struct checker *c, const ProtobufCFieldDescriptor *field,
		       const struct flat_field *record, uint32_t *count)
{
	bool is_list = field->label == PROTOBUF_C_LABEL_REPEATED;
	enum flat_wire_type expected = is_varint(field) ? FLAT_INTEGER : FLAT_BYTES;

	if (record->wire_type != expected)
		return malformed(c, field->name);
	if (++*count > LIMIT_API_LIST && is_list) /* every field is counted, not only lists */
		return err_set(c->err, -EMSGSIZE, "more than %d in %s", LIMIT_API_LIST,
			       field->name);
	if (field->type == PROTOBUF_C_TYPE_ENUM)
		return check_enum(c, field, record->integer);
	/* protobuf-c would truncate a string at a NUL. */
	if (field->type == PROTOBUF_C_TYPE_STRING && record->bytes.len > 0 &&
	    memchr(record->bytes.data, '\0', record->bytes.len) != NULL)
		return err_set(c->err, -EBADMSG, "holdfast: a string contains a NUL character");
	if (field->type != PROTOBUF_C_TYPE_MESSAGE)
		return 0;
	/*
	 * Protobuf would merge two occurrences of a singular message, but no encoder writes them.
	 * Merging would join lists beyond their limit, and take quadratic time and memory.
	 */
	if (*count > 1 && !is_list)
		return err_set(c->err, -EBADMSG, "holdfast: field %s occurs twice", field->name);
	return check_message(c, field->descriptor, record->bytes);
}

/* Check a list of varints that is encoded as one record. */
static int check_packed(struct checker *c, const ProtobufCFieldDescriptor *field, struct span rest,
			uint32_t *count)
{
	struct flat_field item = { .number = field->id, .wire_type = FLAT_INTEGER };
	int r = 0;

	while (r == 0 && rest.len > 0) {
		if (!flat_message_cut_varint(&rest, &item.integer))
			return malformed(c, field->name);
		r = count_field(c);
		if (r == 0)
			r = check_value(c, field, &item, count);
	}
	return r;
}

/* Check that bytes is a well-formed encoding of this message type, and stays within the limits. */
static int check_message(struct checker *c, const ProtobufCMessageDescriptor *type,
			 struct span bytes)
{
	uint32_t counts[TYPE_FIELDS_MAX] = { 0 }; /* occurrences of each field of the type */

	assert(type->n_fields <= TYPE_FIELDS_MAX);
	if (++c->depth > LIMIT_PROTOBUF_DEPTH)
		return err_set(c->err, -EMSGSIZE, "messages are nested more than %d deep",
			       LIMIT_PROTOBUF_DEPTH);
	while (bytes.len > 0) {
		const ProtobufCFieldDescriptor *field;
		struct flat_field record;
		int r = count_field(c);

		if (r < 0)
			return r;
		if (!flat_message_next(&bytes, &record))
			return malformed(c, type->short_name);
		field = protobuf_c_message_descriptor_get_field(type, record.number);
		if (field == NULL)
			continue; /* unknown fields are ignored */
		/* A list of integers may be "packed" into one byte string. */
		if (field->label == PROTOBUF_C_LABEL_REPEATED && is_varint(field) &&
		    record.wire_type == FLAT_BYTES)
			r = check_packed(c, field, record.bytes, &counts[field - type->fields]);
		else
			r = check_value(c, field, &record, &counts[field - type->fields]);
		if (r < 0)
			return r;
	}
	c->depth--;
	return 0;
}

static void *allocate(void *arena, size_t size)
{
	return arena_alloc(arena, 1, size);
}

/* The arena frees everything at once. */
static void free_nothing(void *arena, void *pointer)
{
	(void)arena;
	(void)pointer;
}

int protobuf_read(const ProtobufCMessageDescriptor *type, struct span bytes, struct arena *arena,
		  ProtobufCMessage **message_out, struct err *err)
{
	ProtobufCAllocator allocator = { allocate, free_nothing, arena };
	struct checker c = { .err = err };
	ProtobufCMessage *message;
	int r = check_message(&c, type, bytes);

	if (r < 0)
		return r;
	message =
		protobuf_c_message_unpack(type, &allocator, bytes.len, (const uint8_t *)bytes.data);
	if (message == NULL) /* for example, a tag or length that is padded to more than 5 bytes */
		return malformed(&c, type->short_name);
	*message_out = message;
	return 0;
}

void protobuf_write(struct buf *out, const ProtobufCMessage *message)
{
	char *room = buf_room(out, protobuf_c_message_get_packed_size(message));

	if (room != NULL)
		buf_commit(out, protobuf_c_message_pack(message, (uint8_t *)room));
}
