/*
 * Fuzzes what the PostgreSQL driver parses itself. An array that decodes must encode to the same
 * elements, and any error message must become one line.
 */
#include <string.h>

#include "base/mem.h"
#include "client/postgres/postgres_array.h"
#include "client/postgres/postgres_error.h"

#include "fuzz/fuzz.h"

enum {
	ARRAY_HEADER_BYTES = 20
};

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct buf again = BUF_INIT(size);
	char *message = mem_copy(data, size);
	size_t count;
	struct span *fields = postgres_array_decode(span_of(data, size), &count);
	struct err err;

	if (fields != NULL) {
		postgres_array_encode((struct database_fields){ fields, count }, &again);
		fuzz_require(span_equal(span_from(buf_span(&again), ARRAY_HEADER_BYTES),
					span_from(span_of(data, size), ARRAY_HEADER_BYTES)));
	}
	fuzz_require(postgres_error_of_connection(message, &err) > DATABASE_INTERRUPTED);
	fuzz_require(err.text[0] != '\0' && strchr(err.text, '\n') == NULL);
	buf_release(&again);
	mem_free(fields);
	mem_free(message);
	return 0;
}
