/*
 * Reads and writes the fields of a protobuf message without a schema.
 *
 * The encoding is described at https://protobuf.dev/programming-guides/encoding/.
 */
#include "codec/protocol/flat_message.h"

#include <string.h>

#include "base/banned.h"

enum {
	TYPE_BITS = 3,
	VARINT_BYTES_MAX = 10
};

bool flat_message_cut_varint(struct span *rest, uint64_t *value_out)
{
	uint64_t value = 0;

	/* Each byte holds seven bits, lowest first. Its top bit is set if another byte follows. */
	for (size_t i = 0; i < rest->len && i < VARINT_BYTES_MAX; i++) {
		uint8_t byte = (uint8_t)rest->data[i];

		value |= (uint64_t)(byte & 127) << 7 * i;
		if (byte < 128) {
			*rest = span_from(*rest, i + 1);
			*value_out = value;
			/* Nine bytes hold 63 bits, so a tenth has room for only one more. */
			return i < VARINT_BYTES_MAX - 1 || byte <= 1;
		}
	}
	return false;
}

bool flat_message_next(struct span *message, struct flat_field *field_out)
{
	struct span rest = *message;
	struct flat_field field = { 0 };
	uint64_t tag, data_size = 0; /* data_size stays 0 for an integer */
	bool is_valid = true;

	/* The tag has the wire type in its low bits, and the field number above them. */
	if (!flat_message_cut_varint(&rest, &tag) || tag > UINT32_MAX)
		return false;
	if (tag >> TYPE_BITS == 0)
		return false; /* field numbers start at 1 */
	field.number = (uint32_t)(tag >> TYPE_BITS);
	field.wire_type = (enum flat_wire_type)(tag & ((1 << TYPE_BITS) - 1));
	if (field.wire_type == FLAT_INTEGER)
		is_valid = flat_message_cut_varint(&rest, &field.integer);
	else if (field.wire_type == FLAT_BYTES)
		is_valid = flat_message_cut_varint(&rest, &data_size);
	else if (field.wire_type == FLAT_FIXED32 || field.wire_type == FLAT_FIXED64)
		data_size = field.wire_type == FLAT_FIXED32 ? 4 : 8;
	else
		return false; /* a group, which proto3 does not have */
	if (!is_valid || data_size > rest.len)
		return false;
	field.bytes = span_of(rest.data, (size_t)data_size);
	*message = span_from(rest, field.bytes.len);
	*field_out = field;
	return true;
}

bool flat_message_read(struct span message, const char *types, struct flat_field *fields)
{
	size_t count = strlen(types);
	struct flat_field field;

	memset(fields, 0, (count + 1) * sizeof(*fields));
	while (flat_message_next(&message, &field)) {
		if (field.number > count ||
		    field.wire_type != (types[field.number - 1] == 'b' ? FLAT_BYTES : FLAT_INTEGER))
			return false;
		fields[field.number] = field;
	}
	return message.len == 0;
}

static void add_varint(struct buf *out, uint64_t value)
{
	uint8_t bytes[VARINT_BYTES_MAX];
	size_t size = 0;

	for (; value >= 128; value >>= 7)
		bytes[size++] = (uint8_t)(value | 128);
	bytes[size++] = (uint8_t)value;
	buf_add(out, span_of(bytes, size));
}

void flat_message_add_integer(struct buf *out, unsigned number, uint64_t value)
{
	if (value == 0)
		return;
	add_varint(out, number << TYPE_BITS | FLAT_INTEGER);
	add_varint(out, value);
}

void flat_message_start_bytes(struct buf *out, unsigned number, size_t size)
{
	add_varint(out, number << TYPE_BITS | FLAT_BYTES);
	add_varint(out, size);
}

void flat_message_add_bytes(struct buf *out, unsigned number, struct span bytes)
{
	if (bytes.len == 0)
		return;
	flat_message_start_bytes(out, number, bytes.len);
	buf_add(out, bytes);
}
