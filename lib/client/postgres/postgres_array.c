/*
 * Encodes and decodes PostgreSQL's type bytea[] in its binary format.
 *
 * An array is five big-endian 32-bit numbers (dimensions, a flag for nulls, the element type, the
 * number of elements and the first index), followed by the length and the bytes of each element.
 */
#include "client/postgres/postgres_array.h"

#include <stdint.h>

#include "base/mem.h"
#include "codec/wire.h"

#include "base/banned.h"

enum {
	BYTEA_OID = 17
};

static void add_number(struct buf *out, size_t number)
{
	for (int shift = 24; shift >= 0; shift -= 8)
		buf_add_char(out, (char)(uint8_t)(number >> shift));
}

void postgres_array_encode(struct database_fields fields, struct buf *out)
{
	add_number(out, 1); /* dimensions */
	add_number(out, 0); /* no nulls */
	add_number(out, BYTEA_OID);
	add_number(out, fields.count);
	add_number(out, 1); /* the first index */
	for (size_t i = 0; i < fields.count; i++) {
		add_number(out, fields.items[i].len);
		buf_add(out, fields.items[i]);
	}
}

struct span *postgres_array_decode(struct span bytes, size_t *count_out)
{
	struct wire w = wire_reader(bytes);
	struct span *fields;
	uint32_t count;

	if (wire_u32(&w) != 1) /* the number of dimensions */
		return NULL;
	if (wire_u32(&w) > 1) /* the flag for nulls */
		return NULL;
	if (wire_u32(&w) != BYTEA_OID) /* the type of the elements */
		return NULL;
	count = wire_u32(&w);
	(void)wire_u32(&w); /* the first index makes no difference */
	/* Each element has a 32-bit length, which limits how many the bytes can hold. */
	if (count == 0 || count > DATABASE_REPLY_FIELDS || count > bytes.len / sizeof(uint32_t))
		return NULL;
	fields = mem_zalloc(count, sizeof(fields[0]));
	for (uint32_t i = 0; i < count; i++)
		fields[i] = wire_bytes(&w, DATABASE_REPLY_BYTES); /* fails for a null */
	if (wire_done(&w) < 0) {
		mem_free(fields);
		return NULL;
	}
	*count_out = count;
	return fields;
}
