/*
 * Fuzzes SQL statement splitting. The first byte selects the dialect, and the rest is SQL. The
 * statements must be non-overlapping, ordered parts of the input, and splitting a statement again
 * must return it unchanged.
 */
#include "base/buf.h"
#include "codec/sql_text.h"

#include "fuzz/fuzz.h"

static void check_statement(struct span statement, enum sql_text_kind kind)
{
	struct span rest = statement, again;

	fuzz_require(statement.len > 0);
	fuzz_require(sql_text_next_statement(&rest, kind, &again));
	fuzz_require(span_equal(statement, again));
	fuzz_require(rest.len == 0);
	(void)sql_text_ends_transaction(statement); /* only for the sanitizers to check */
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	enum sql_text_kind kind;
	struct span rest, statement;
	const char *end;

	if (size == 0)
		return 0;
	kind = data[0] % 2 == 0 ? SQL_TEXT_POSTGRES : SQL_TEXT_MARIADB;
	if (data[0] % 4 == 2)
		kind = SQL_TEXT_POSTGRES_ESCAPES;
	if (data[0] % 4 == 3)
		kind = SQL_TEXT_SQLITE;
	rest = span_of(data + 1, size - 1);
	end = rest.data;
	while (sql_text_next_statement(&rest, kind, &statement)) {
		fuzz_require(statement.data >= end);
		end = statement.data + statement.len;
		fuzz_require(end <= (const char *)data + size);
		check_statement(statement, kind);
	}
	return 0;
}
