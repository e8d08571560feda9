/*
 * Runs the user's SQL statements for a sqlite: participant, binds their parameters, and collects
 * their result rows.
 *
 * SQLite recognizes :NAME itself, and would bind NULL to a parameter that has no value. Every
 * parameter of a prepared statement is therefore looked up, and an unknown one is an error.
 */
#include "bin/tpc-coord/participant/sql/sqlite_work.h"

#include <errno.h>
#include <float.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "base/assert.h"
#include "base/mem.h"
#include "base/num.h"
#include "base/utf8.h"
#include "codec/sql_scan.h"
#include "storage/sqlite_library.h"
#include "bin/tpc-coord/participant/report_queue.h"

#include "base/banned.h"

enum {
	BATCH_BYTES = 256 << 10,
	ROW_BYTES = 64 << 20,
	NUMBER_BYTES = 64, /* holds any REAL as text */
	END_OF_WORK = 1 /* a result of step */
};

struct sqlite_work {
	sqlite3 *db;
	const struct participant_call *call;
	struct sql_scan scan;
	struct sql_statement statement;
	sqlite3_stmt *prepared; /* NULL between statements */
	uint64_t row_count; /* rows that the statement has returned */
	int changes_before_statement; /* sqlite3_total_changes, which wraps */
	struct buf rows; /* a report_queue */
	struct participant_report failure; /* its message is NULL unless the work has failed */
	struct err why;
	struct buf dropped; /* the table that the current statement drops, if any */
	bool would_cascade; /* dropping it would change another table */
	bool suspends_keys; /* the latest PRAGMA foreign_keys has turned them off */
	bool checks_keys_at_end; /* they are or were suspended */
};

/* --- Restrictions. */

/*
 * Return whether changing this pragma could break commit or rollback, or block other transactions.
 */
static bool is_fixed_pragma(const char *name)
{
	static const char *const names[] = {
		"journal_mode",    "synchronous",     "fullfsync",           "checkpoint_fullfsync",
		"locking_mode",    "writable_schema", "schema_version",      "busy_timeout",
		"hard_heap_limit", "soft_heap_limit", "temp_store_directory"
	};

	for (size_t i = 0; i < ARRAY_COUNT(names); i++)
		if (sqlite->sqlite3_stricmp(name, names[i]) == 0)
			return true;
	return false;
}

/* Return whether a pragma's value means on. SQLite truncates a number to 8 bits, so 256 is off. */
static bool is_on(const char *value)
{
	uint64_t number;

	return sqlite->sqlite3_stricmp(value, "on") == 0 ||
	       sqlite->sqlite3_stricmp(value, "true") == 0 ||
	       sqlite->sqlite3_stricmp(value, "yes") == 0 ||
	       num_parse(span_str(value), 1, UINT8_MAX, &number) == 0;
}

/* Return whether an action changes a table that is neither the dropped one nor one of SQLite's. */
static bool changes_other_table(const struct sqlite_work *w, int action, const char *table)
{
	return (action == SQLITE_DELETE || action == SQLITE_UPDATE) &&
	       strcmp(table, w->dropped.data) != 0 &&
	       sqlite->sqlite3_strnicmp(table, "sqlite_", 7) != 0;
}

/*
 * Record one action of the statement that is being compiled. Return whether the statement is a DROP
 * TABLE that would run an ON DELETE action. A migration that rebuilds a table does not expect that,
 * because the sqlite3 program does not enforce foreign keys.
 */
static bool track_cascade(struct sqlite_work *w, int action, const char *table)
{
	if (action == SQLITE_DROP_TABLE && w->dropped.size == 0)
		buf_add_str(&w->dropped, table);
	else if (w->dropped.size > 0 && changes_other_table(w, action, table))
		w->would_cascade = true;
	return w->would_cascade;
}

/*
 * SQLite's authorizer callback, which it calls for each action of a statement. Deny what would end
 * the transaction, attach a file that would commit separately, change a pragma on which the commit
 * depends, or make DROP TABLE change other tables.
 */
static int authorize(void *arg, int action, const char *name, const char *value, const char *schema,
		     const char *trigger)
{
	struct sqlite_work *w = arg;

	(void)schema, (void)trigger; /* the rules do not depend on these */
	/*
	 * Look for ON DELETE actions only while the statement is compiled. While it runs, a virtual
	 * table may drop the several tables that hold its data.
	 */
	if (w->prepared == NULL && track_cascade(w, action, name))
		return SQLITE_DENY;
	if (action == SQLITE_PRAGMA && value != NULL) { /* the pragma is set, not read */
		if (is_fixed_pragma(name))
			return SQLITE_DENY;
		/*
		 * Turning defer_foreign_keys off discards the pending violations. Allow that only
		 * if a check of all keys at the end of the work will find them again.
		 */
		if (sqlite->sqlite3_stricmp(name, "defer_foreign_keys") == 0 && !is_on(value) &&
		    !w->checks_keys_at_end)
			return SQLITE_DENY;
		if (sqlite->sqlite3_stricmp(name, "foreign_keys") == 0)
			w->suspends_keys = !is_on(value);
		w->checks_keys_at_end |= w->suspends_keys; /* once suspended, always checked */
	}
	return action == SQLITE_TRANSACTION || action == SQLITE_ATTACH ? SQLITE_DENY : SQLITE_OK;
}

/* --- Failures. Each function sets w->why and returns a negative errno. */

/* Record SQLite's latest error as the failure of the work, with its line and a hint. */
static int database_error(struct sqlite_work *w)
{
	int code = sqlite->sqlite3_errcode(w->db) & 0xff; /* the primary result code */
	int offset = sqlite->sqlite3_error_offset(w->db);

	/* If the statement could not be compiled, SQLite may give the position of the error. */
	if (offset >= 0 && w->prepared == NULL)
		w->failure.line = sql_statement_line_at(&w->statement, (size_t)offset);
	w->failure.is_retryable = code == SQLITE_BUSY;
	/* A DROP TABLE was denied because of an ON DELETE action, or has violated a foreign key. */
	if (w->would_cascade || (w->dropped.size > 0 && code == SQLITE_CONSTRAINT))
		w->failure.hint = "DROP TABLE would change or orphan the rows that refer to this "
				  "table; to rebuild it, start with PRAGMA foreign_keys=OFF";
	else if (code == SQLITE_AUTH) /* authorize has denied it */
		w->failure.hint = "work cannot begin or end a transaction, attach a database, or "
				  "change a setting on which commit depends";
	return err_set(&w->why, -EIO, "%s", sqlite->sqlite3_errmsg(w->db));
}

static int unknown_parameter(struct sqlite_work *w, struct span name)
{
	w->failure.hint = w->statement.is_verbatim
				  ? "work from a file cannot use parameters"
				  : "write :NAME, and give its value with -v NAME=VALUE";
	return err_set(&w->why, -EINVAL, "unknown parameter %.*s", (int)name.len, name.data);
}

/* --- Parameters. */

static bool is_token(const struct sql_token *token, const char *text)
{
	return token->text.len == strlen(text) &&
	       sqlite->sqlite3_strnicmp(token->text.data, text, (int)token->text.len) == 0;
}

/* Parse a decimal integer with an optional sign. */
static bool parse_integer(struct span text, int64_t *out)
{
	bool is_negative = text.data[0] == '-';
	uint64_t magnitude;

	/* Skip the sign. The magnitude of a negative number may exceed INT64_MAX by 1. */
	if (num_parse(span_from(text, is_negative || text.data[0] == '+'), 0,
		      (uint64_t)INT64_MAX + is_negative, &magnitude) < 0)
		return false;
	*out = (int64_t)(is_negative ? 0 - magnitude : magnitude);
	return true;
}

/* Bind a number as an integer if possible, or else as a double. Fail if that would round it. */
static int bind_number(struct sqlite_work *w, int index, const struct txn_parameter *p)
{
	size_t significant_digits = 0;
	int64_t integer;
	int code;

	/*
	 * Count the significant digits: 1 to 9 always count, and 0 only after one of those. The
	 * sign and the point never count, because they sort before '0'.
	 */
	for (size_t i = 0; i < p->value.len; i++)
		significant_digits += p->value.data[i] >= (significant_digits == 0 ? '1' : '0');
	if (parse_integer(p->value, &integer)) {
		code = sqlite->sqlite3_bind_int64(w->prepared, index, integer);
	} else if (significant_digits <= DBL_DIG) {
		char *text = mem_copy(p->value.data, p->value.len);

		code = sqlite->sqlite3_bind_double(w->prepared, index, strtod(text, NULL));
		mem_free(text);
	} else {
		return err_set(&w->why, -EINVAL, "SQLite would round :%.*s to %d digits",
			       (int)p->name.len, p->name.data, DBL_DIG);
	}
	return code == SQLITE_OK ? 0 : database_error(w);
}

static int bind_value(struct sqlite_work *w, int index, const struct txn_parameter *p)
{
	const char *data = p->value.len > 0 ? p->value.data : ""; /* a null pointer binds NULL */
	int size = (int)p->value.len, code;

	if (txn_parameter_check_declared(p, &w->why) < 0)
		return -EINVAL;
	if (p->type == TXN_PARAMETER_NUMBER)
		return bind_number(w, index, p);
	if (p->type == TXN_PARAMETER_TEXT)
		code = sqlite->sqlite3_bind_text(w->prepared, index, data, size, SQLITE_STATIC);
	else
		code = sqlite->sqlite3_bind_blob(w->prepared, index, data, size, SQLITE_STATIC);
	return code == SQLITE_OK ? 0 : database_error(w);
}

static int bind_parameter(struct sqlite_work *w, int index)
{
	const char *name = sqlite->sqlite3_bind_parameter_name(w->prepared, index);
	const struct txn_parameter *parameter = NULL;

	if (name != NULL && name[0] == ':' && !w->statement.is_verbatim)
		parameter = txn_parameters_find(w->call->parameters, span_str(name + 1));
	if (parameter == NULL)
		return unknown_parameter(w, span_str(name == NULL ? "?" : name));
	return bind_value(w, index, parameter);
}

/* --- Statements. */

/* ?1 can stand for a named parameter, so the names of a prepared statement do not reveal it. */
static int refuse_numbered_parameters(struct sqlite_work *w)
{
	struct span rest = w->statement.text;
	struct sql_token token;

	if (span_find(rest, '?') == rest.len)
		return 0; /* this is much faster than reading the tokens */
	while (sql_text_next_token(&rest, SQL_TEXT_SQLITE, &token))
		if (is_token(&token, "?"))
			return unknown_parameter(w, token.text);
	return 0;
}

/* Compile the current statement and bind its parameters. Return 0 or a negative errno. */
static int prepare(struct sqlite_work *w)
{
	struct span source = w->statement.text;
	char *text = mem_copy(source.data, source.len);
	const char *tail = "";
	int r = refuse_numbered_parameters(w);

	buf_reset(&w->dropped); /* authorize notes the table that this statement drops */
	if (r == 0 && strlen(text) < source.len)
		r = err_set(&w->why, -EINVAL, "the statement contains a NUL byte");
	if (r == 0 && !utf8_is_valid(source)) { /* SQLite would store the bytes as text */
		r = err_set(&w->why, -EINVAL, "the statement is not valid UTF-8");
		w->failure.hint = "convert the file, as with iconv -f CP1252 -t UTF-8";
	}
	if (r == 0 && sqlite->sqlite3_prepare_v2(w->db, text, -1, &w->prepared, &tail) != SQLITE_OK)
		r = database_error(w);
	/* The scanner has cut out one statement, so SQLite must not find a second one. */
	if (r == 0 && tail[0] != '\0')
		r = err_set(&w->why, -EINVAL, "cannot determine where the statement ends");
	mem_free(text);
	for (int i = 1; r == 0 && i <= sqlite->sqlite3_bind_parameter_count(w->prepared); i++)
		r = bind_parameter(w, i);
	w->row_count = 0;
	w->changes_before_statement = sqlite->sqlite3_total_changes(w->db);
	return r;
}

/* Format a REAL that SQLite's 15 digits do not represent exactly. `text` has NUMBER_BYTES. */
static struct span format_real(double real, char *text)
{
	(void)snprintf(text, NUMBER_BYTES, "%.16g", real);
	if (strtod(text, NULL) != real)
		(void)snprintf(text, NUMBER_BYTES, "%.17g", real);
	if (strpbrk(text, ".e") == NULL)
		(void)snprintf(text, NUMBER_BYTES, "%.1f", real);
	return span_str(text);
}

/* Queue the statement's current result row as a report. Return 0 or -EMSGSIZE. */
static int add_row(struct sqlite_work *w)
{
	int count = sqlite->sqlite3_column_count(w->prepared);
	struct participant_column *columns = mem_zalloc((size_t)count, sizeof(*columns));
	const struct participant_report row = { .kind = PARTICIPANT_ROW,
						.line = w->statement.line,
						.columns = columns,
						.column_count = (size_t)count };
	/* For each column, room for the text of a reformatted REAL. */
	char(*real_texts)[NUMBER_BYTES] = mem_zalloc((size_t)count, sizeof(*real_texts));
	bool is_added;

	for (int i = 0; i < count; i++) {
		const char *name = sqlite->sqlite3_column_name(w->prepared, i);
		int type = sqlite->sqlite3_column_type(w->prepared, i);
		double real =
			type == SQLITE_FLOAT ? sqlite->sqlite3_column_double(w->prepared, i) : 0;
		const void *value = type == SQLITE_BLOB
					    ? sqlite->sqlite3_column_blob(w->prepared, i)
					    : sqlite->sqlite3_column_text(w->prepared, i);

		columns[i].name = span_str(name == NULL ? "" : name);
		columns[i].is_null = type == SQLITE_NULL;
		columns[i].value = span_of(value == NULL ? "" : value,
					   (size_t)sqlite->sqlite3_column_bytes(w->prepared, i));
		/* If SQLite's text for a REAL has lost precision, format it with more digits. */
		if (type == SQLITE_FLOAT && value != NULL && strtod(value, NULL) != real)
			columns[i].value = format_real(real, real_texts[i]);
	}
	is_added = report_queue_add(&w->rows, "", &row);
	mem_free(real_texts);
	mem_free(columns);
	w->row_count++;
	return is_added ? 0 : err_set(&w->why, -EMSGSIZE, "a result row exceeds 64 MiB");
}

/* Get the row count of the statement that has just finished, or return false if it has none. */
static bool count_rows(struct sqlite_work *w, uint64_t *count_out)
{
	struct span rest = w->statement.text;
	struct sql_token first;

	(void)sql_text_next_token(&rest, SQL_TEXT_SQLITE, &first); /* a statement is not empty */
	*count_out = w->row_count;
	/*
	 * A statement with result columns counts the rows that it has returned. ALTER TABLE has no
	 * count, although an internal check may give it such columns.
	 */
	if (sqlite->sqlite3_column_count(w->prepared) > 0)
		return !is_token(&first, "alter");
	/* Of the other statements, only those that change rows have a count. */
	if (!is_token(&first, "insert") && !is_token(&first, "replace") &&
	    !is_token(&first, "update") && !is_token(&first, "delete") && !is_token(&first, "with"))
		return false;
	*count_out = (uint64_t)sqlite->sqlite3_changes64(w->db);
	/*
	 * SQLite reports 0 for a view, whatever its INSTEAD OF triggers have changed. A count of 0
	 * is therefore valid only if the total number of changes is the same as before.
	 */
	return *count_out > 0 ||
	       sqlite->sqlite3_total_changes(w->db) == w->changes_before_statement;
}

/* SQLite ignores PRAGMA foreign_keys within a transaction, but obeys this setting. */
static void enforce_keys(struct sqlite_work *w, int is_enforced)
{
	(void)sqlite->sqlite3_db_config(w->db, SQLITE_DBCONFIG_ENABLE_FKEY, is_enforced,
					(int *)NULL);
}

/*
 * At the end of the work, check the foreign keys if the work has suspended them. Return END_OF_WORK
 * or a negative errno.
 */
static int finish_work(struct sqlite_work *w)
{
	int code;

	if (!w->checks_keys_at_end)
		return END_OF_WORK;
	enforce_keys(w, true);
	w->failure.line = 0; /* a violation belongs to no single statement */
	code = sqlite->sqlite3_prepare_v2(w->db, "PRAGMA foreign_key_check", -1, &w->prepared,
					  NULL);
	if (code == SQLITE_OK)
		code = sqlite->sqlite3_step(w->prepared);
	if (code == SQLITE_ROW)
		return err_set(&w->why, -EINVAL, "a row of %s violates a foreign key",
			       (const char *)sqlite->sqlite3_column_text(w->prepared, 0));
	return code == SQLITE_DONE ? END_OF_WORK : database_error(w);
}

static int finish_statement(struct sqlite_work *w)
{
	uint64_t count;
	bool has_count = count_rows(w, &count);

	(void)sqlite->sqlite3_finalize(w->prepared); /* it has succeeded */
	w->prepared = NULL;
	if (w->checks_keys_at_end)
		enforce_keys(w, !w->suspends_keys);
	if (!has_count && w->statement.has_expectation)
		return err_set(&w->why, -ERANGE, "the statement has no row count for \\expect");
	return sql_statement_check_rows(&w->statement, count, &w->why);
}

/*
 * Prepare the next statement, or take one step in the current one. Return 0 if there is more to do,
 * END_OF_WORK, or a negative errno.
 */
static int step(struct sqlite_work *w)
{
	int r;

	if (w->prepared != NULL) {
		r = sqlite->sqlite3_step(w->prepared);
		if (r == SQLITE_ROW)
			return add_row(w);
		return r == SQLITE_DONE ? finish_statement(w) : database_error(w);
	}
	r = sql_scan_next(&w->scan, &w->statement, &w->why);
	w->failure.line = r < 0 ? w->scan.error_line : w->statement.line;
	if (r < 0)
		return r;
	return r == 0 ? finish_work(w) : prepare(w);
}

struct sqlite_work *sqlite_work_new(struct sqlite3 *db, const struct participant_call *call)
{
	struct sqlite_work *w = mem_alloc(sizeof(*w));

	*w = (struct sqlite_work){ .db = db,
				   .call = call,
				   .scan = { .work = call->work,
					     .kind = SQL_TEXT_SQLITE,
					     .is_verbatim = call->is_verbatim,
					     .inline_size = call->inline_size },
				   .rows = BUF_INIT(BATCH_BYTES + ROW_BYTES),
				   .dropped = BUF_INIT(TXN_PLAN_BYTES),
				   .failure.kind = PARTICIPANT_FAILURE };
	(void)sqlite->sqlite3_set_authorizer(db, authorize, w); /* it cannot fail */
	return w;
}

enum sqlite_work_state sqlite_work_run(struct sqlite_work *w, struct err *err)
{
	int r = 0;

	while (r == 0 && w->rows.size < BATCH_BYTES)
		r = step(w);
	if (r >= 0)
		return r == 0 ? SQLITE_WORK_PAUSED : SQLITE_WORK_DONE;
	w->failure.message = w->why.text;
	*err = w->why;
	return SQLITE_WORK_FAILED;
}

static void send_row(void *arg, const char *name, const struct participant_report *report)
{
	(void)name; /* the queue has only one participant */
	participant_send_report(((struct sqlite_work *)arg)->call, report);
}

void sqlite_work_send_reports(struct sqlite_work *w)
{
	int r = report_queue_deliver(buf_span(&w->rows), send_row, w);

	assert(r == 0);
	buf_reset(&w->rows);
	if (w->failure.message != NULL)
		participant_send_report(w->call, &w->failure);
}

void sqlite_work_free(struct sqlite_work *w)
{
	if (w == NULL)
		return;
	(void)sqlite->sqlite3_finalize(w->prepared); /* any error has been reported */
	(void)sqlite->sqlite3_set_authorizer(w->db, NULL, NULL);
	buf_release(&w->rows);
	buf_release(&w->dropped);
	mem_free(w);
}
