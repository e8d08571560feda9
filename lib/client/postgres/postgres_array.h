/*
 * Encodes and decodes the binary format of PostgreSQL's type bytea[], in which the driver sends the
 * fields of a request and receives those of a reply. PostgreSQL's array_send and array_recv define
 * the format. Only arrays with one dimension and without nulls are supported.
 */
#ifndef CLIENT_POSTGRES_POSTGRES_ARRAY_H
#define CLIENT_POSTGRES_POSTGRES_ARRAY_H

#include <stddef.h>

#include "base/buf.h"
#include "base/span.h"
#include "client/database/driver.h"

enum {
	POSTGRES_ARRAY_OID = 1001 /* the OID of bytea[], which is the same in every database */
};

/* Append an array with at least one element to out. Use buf_error to detect overflow. */
void postgres_array_encode(struct database_fields fields, struct buf *out);

/*
 * Decode an array with 1 to DATABASE_REPLY_FIELDS elements. Return them in a new array, which
 * points into bytes and which the caller frees, or return NULL if the bytes are malformed.
 */
struct span *postgres_array_decode(struct span bytes, size_t *count_out);

#endif
