/*
 * Reads and writes the fields of a protobuf message without a schema and without copying. It
 * supports the two wire types that etcd's storage uses: integers (varints) and byte strings.
 */
#ifndef CODEC_PROTOCOL_FLAT_MESSAGE_H
#define CODEC_PROTOCOL_FLAT_MESSAGE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/span.h"

struct flat_field {
	uint64_t number;
	uint64_t integer; /* 0 for a byte string */
	struct span bytes; /* points into the message; data is NULL for an integer */
};

/* Remove the first field from *message. Return false if none remains or it is malformed. */
bool flat_message_next(struct span *message, struct flat_field *field_out);

/*
 * Store each field in fields[number]. The last occurrence of a field applies, and an absent field
 * is zeroed. `types` has one letter per field, starting at number 1: 'i' for an integer and 'b' for
 * a byte string. fields must have one more element than that. Return false if the message is
 * malformed or has another field.
 */
bool flat_message_read(struct span message, const char *types, struct flat_field *fields);

/* Append an integer field, unless its value is 0, which is the default. */
void flat_message_add_integer(struct buf *out, unsigned number, uint64_t value);

/* Append the start of a byte string field. The caller appends its `size` bytes. */
void flat_message_start_bytes(struct buf *out, unsigned number, size_t size);

/* Append a byte string field, unless it is empty, which is the default. */
void flat_message_add_bytes(struct buf *out, unsigned number, struct span bytes);

#endif
