/*
 * Binds the parameters of MariaDB statements, and passes their rows and warnings to the session.
 *
 * MariaDB does not infer the type of a parameter, so the client must choose one:
 *
 * - Text is sent as a string, even if it consists of digits. The server compares a string exactly
 *   with an integer or decimal column. If the text '7' were sent as a number, it would match both
 *   '7' and '007' in a text column.
 * - A number is sent as an integer or a decimal, because the server would use floating point for
 *   arithmetic on a string.
 * - Bytes that are not valid UTF-8 are sent as a BLOB.
 *
 * Where it needs a number, the server converts the string '1 OR x' to 1 and 'abc' to 0. It gives
 * only a warning for that, unless the statement changes data in strict mode. This module therefore
 * treats such warnings as errors.
 */
#include "net/sql/mariadb_values.h"

#include "base/array.h"
#include "base/num.h"
#include "base/utf8.h"
#include "codec/sql_text.h"

#include "base/banned.h"

enum {
	CELL_BYTES = 384, /* holds any number or time as text */
	FETCH_FAILED = 1 /* the result of mysql_stmt_fetch after an error */
};

/* --- Parameters. */

/* Bind a value with the type that suits it: a string or BLOB, a 64-bit integer, or a decimal. */
static void bind_value(MYSQL_BIND *bind, const struct sql_value *value, struct arena *arena)
{
	struct span bytes = value->bytes.len > 0 ? value->bytes : SPAN_LITERAL("");
	bool is_negative = span_starts(bytes, SPAN_LITERAL("-"));
	bool has_sign = is_negative || span_starts(bytes, SPAN_LITERAL("+"));
	struct span digits = span_from(bytes, has_sign ? 1 : 0);
	uint64_t magnitude;

	bind->buffer = (void *)(uintptr_t)bytes.data;
	bind->buffer_length = bytes.len;
	if (!value->is_number) {
		bind->buffer_type = utf8_is_valid(bytes) ? MYSQL_TYPE_STRING : MYSQL_TYPE_BLOB;
	} else if (num_parse(digits, 0, INT64_MAX, &magnitude) == 0) {
		int64_t *integer = arena_alloc(arena, 1, sizeof(*integer));

		*integer = is_negative ? -(int64_t)magnitude : (int64_t)magnitude;
		bind->buffer = integer;
		bind->buffer_type = MYSQL_TYPE_LONGLONG;
	} else {
		bind->buffer_type = MYSQL_TYPE_NEWDECIMAL; /* it has a fraction, or is too large */
	}
}

bool mariadb_values_bind(struct mariadb_values *v, MYSQL_STMT *statement, struct sql_session *s)
{
	const struct sql_command *c = &s->call.commands[s->place.command];
	MYSQL_BIND *binds;

	if (my->mysql_stmt_param_count(statement) != c->value_count) {
		sql_session_fail(s, "07001" /* wrong number of parameters */, 0,
				 "the statement has a '?' outside quotes, or a parameter that the "
				 "server takes for part of a string or comment");
		return false;
	}
	arena_reset(&v->arena);
	binds = arena_zalloc(&v->arena, c->value_count, sizeof(*binds));
	for (size_t i = 0; i < c->value_count; i++)
		bind_value(&binds[i], &c->values[i], &v->arena);
	if (my->mysql_stmt_bind_param(statement, binds) == 0)
		return true;
	sql_session_fail(s, "", 0, my->mysql_stmt_error(statement));
	return false;
}

void mariadb_values_release(struct mariadb_values *v)
{
	arena_release(&v->arena);
}

/* --- Rows. */

struct cell {
	char text[CELL_BYTES];
	unsigned long size;
	my_bool is_null;
};

struct fetched_row {
	size_t count;
	struct cell *cells;
	struct sql_column *columns;
};

/*
 * Pass the row that was just fetched to the session. A value that has been truncated to the fixed
 * buffer of its cell is fetched again in full. Return false if that fails.
 */
static bool pass_row(MYSQL_STMT *statement, struct sql_session *s, const struct fetched_row *row)
{
	struct arena arena = ARENA_INIT;
	bool is_complete = true;

	for (size_t i = 0; i < row->count && is_complete; i++) {
		struct cell *cell = &row->cells[i];
		size_t size = cell->is_null ? 0 : cell->size;
		MYSQL_BIND whole = { .buffer_type = MYSQL_TYPE_STRING, .buffer = cell->text };

		if (size > sizeof(cell->text)) {
			whole.buffer = arena_alloc(&arena, size, 1);
			whole.buffer_length = size;
			whole.length = &cell->size;
			is_complete =
				my->mysql_stmt_fetch_column(statement, &whole, (unsigned)i, 0) == 0;
		}
		row->columns[i].value = span_of(whole.buffer, size);
		row->columns[i].is_null = cell->is_null;
	}
	if (is_complete)
		sql_session_pass_row(s, row->columns, row->count);
	arena_release(&arena);
	return is_complete;
}

bool mariadb_values_pass_rows(MYSQL_STMT *statement, struct sql_session *s, uint64_t *count_out)
{
	MYSQL_RES *metadata = my->mysql_stmt_result_metadata(statement);
	struct arena arena = ARENA_INIT;
	struct fetched_row row;
	MYSQL_BIND *binds;
	int r;

	if (metadata == NULL)
		return false;
	row.count = my->mysql_num_fields(metadata);
	row.cells = arena_zalloc(&arena, row.count, sizeof(*row.cells));
	row.columns = arena_zalloc(&arena, row.count, sizeof(*row.columns));
	binds = arena_zalloc(&arena, row.count, sizeof(*binds));
	for (size_t i = 0; i < row.count; i++) {
		row.columns[i].name = span_str(my->mysql_fetch_fields(metadata)[i].name);
		binds[i] = (MYSQL_BIND){ .buffer_type = MYSQL_TYPE_STRING,
					 .buffer = row.cells[i].text,
					 .buffer_length = sizeof(row.cells[i].text),
					 .length = &row.cells[i].size,
					 .is_null = &row.cells[i].is_null };
	}
	*count_out = 0;
	r = my->mysql_stmt_bind_result(statement, binds);
	/* Fetch until MYSQL_NO_DATA or an error. pass_row completes a truncated value. */
	while (r == 0) {
		r = my->mysql_stmt_fetch(statement);
		if (r == 0 || r == MYSQL_DATA_TRUNCATED) {
			r = pass_row(statement, s, &row) ? 0 : FETCH_FAILED;
			++*count_out;
		}
	}
	my->mysql_free_result(metadata);
	arena_release(&arena);
	return r == MYSQL_NO_DATA;
}

/* --- Warnings and row counts. */

/* Return the SQLSTATE for a warning which says that a value was altered, or else NULL. */
static const char *state_of_alteration(uint64_t number)
{
	switch (number) {
	case 1264: /* ER_WARN_DATA_OUT_OF_RANGE */
	case 1916: /* ER_DATA_OVERFLOW */
		return "22003";
	case 1265: /* WARN_DATA_TRUNCATED */
	case 1406: /* ER_DATA_TOO_LONG */
		return "22001";
	case 1292: /* ER_TRUNCATED_WRONG_VALUE */
	case 1300: /* ER_INVALID_CHARACTER_STRING */
	case 1366: /* ER_TRUNCATED_WRONG_VALUE_FOR_FIELD */
	case 1918: /* ER_BAD_DATA */
	case 1977: /* ER_CANNOT_CONVERT_CHARACTER */
		return "22007";
	default:
		return NULL;
	}
}

void mariadb_values_use_warning(struct sql_session *s, MYSQL_ROW row, size_t count)
{
	struct sql_diagnostic warning = { .state = "", .detail = "", .hint = "" };
	uint64_t number;

	/* The columns are the level, the number and the message. */
	if (count < 3 || row[1] == NULL || row[2] == NULL ||
	    num_parse(span_str(row[1]), 0, UINT16_MAX, &number) < 0)
		return;
	warning.message = row[2];
	/* It stays a warning unless the statement has parameters and a value was altered. */
	if (s->call.commands[s->place.command].value_count == 0 ||
	    state_of_alteration(number) == NULL) {
		sql_session_pass_warning(s, &warning);
		return;
	}
	warning.state = state_of_alteration(number);
	warning.detail = "A statement with parameters fails if the server alters a value.";
	sql_session_fail_with(s, (unsigned)number, &warning);
}

void mariadb_values_fail_unlisted(struct sql_session *s)
{
	static const struct sql_diagnostic error = {
		.message = "the statement has warnings that the server does not keep",
		.state = "",
		.detail =
			"A statement with parameters fails if the server may have altered a value.",
		.hint = "avoid the warnings, or if they are expected, raise max_error_count, "
			"which lets each session use more memory"
	};

	sql_session_fail_with(s, 0, &error);
}

bool mariadb_values_is_counted(struct span statement)
{
	static const char *const verbs[] = { "insert", "update", "delete", "replace",
					     "load",   "select", "with" };
	struct sql_token first;

	if (!sql_text_next_token(&statement, SQL_TEXT_MARIADB, &first))
		return false;
	for (size_t i = 0; i < ARRAY_COUNT(verbs); i++)
		if (sql_text_is_keyword(first.text, verbs[i]))
			return true;
	return false;
}
