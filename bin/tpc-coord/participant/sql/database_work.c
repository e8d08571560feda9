/*
 * Translates the SQL that a transaction runs on a database participant into commands for the
 * database driver, and reports their rows, warnings and errors to the coordinator.
 *
 * Each statement becomes one command. Each reference to a parameter becomes a separate placeholder,
 * so that the server can infer a separate type for each reference.
 *
 * The server might read quotes differently from the scanner that splits the SQL into statements,
 * because of a setting or an encoding. On PostgreSQL, a COMMIT still cannot hide inside another
 * statement, because the server accepts only one statement per command.
 */
#include "bin/tpc-coord/participant/sql/database_work.h"

#include <errno.h>
#include <string.h>

#include "base/mem.h"

#include "base/banned.h"

enum {
	STATEMENT_BYTES = 64 << 20,
	REFERENCES_MAX = 65535, /* in one statement; a limit of both protocols */
	VALUES_BYTES = 256 << 20, /* in one statement, counting each reference */
	EXCERPT_BYTES = 60
};

/* --- Work that cannot be run. */

struct rejection {
	const char *at; /* in the text of the statement */
	const char *message, *hint;
};

static bool is_symbol(struct span token, const char *symbols)
{
	return token.len == 1 && token.data[0] != '\0' && strchr(symbols, token.data[0]) != NULL;
}

static struct span first_token(struct span text, enum sql_text_kind kind)
{
	struct sql_token token;

	return sql_text_next_token(&text, kind, &token) ? token.text : span_of(text.data, 0);
}

/*
 * Return why a PostgreSQL statement cannot be run, or a rejection without a message if it can.
 * has_references says that the statement uses :NAME parameters.
 */
static struct rejection check_postgres(struct span text, bool has_references)
{
	bool is_copy = sql_text_is_keyword(first_token(text, SQL_TEXT_POSTGRES), "copy");
	bool has_ambiguous_string = sql_text_has_ambiguous_string(text);
	struct span previous = { "", 0 };
	struct sql_token token;

	for (; sql_text_next_token(&text, SQL_TEXT_POSTGRES, &token); previous = token.text) {
		const char *at = token.text.data;

		/* With a string that may end at \', the backslash need not be a meta-command. */
		if (is_symbol(token.text, "\\") && has_ambiguous_string)
			return (struct rejection){ at, "a backslash is outside quotes", NULL };
		if (is_symbol(token.text, "\\"))
			return (struct rejection){
				at, "psql meta-commands are not supported",
				"replace the command with SQL, or use pg_dump without --create"
			};
		if (is_copy && sql_text_is_keyword(previous, "from") &&
		    sql_text_is_keyword(token.text, "stdin"))
			return (struct rejection){ at, "COPY FROM STDIN is not supported",
						   "use INSERT, as pg_dump --inserts does" };
		/* $1 would collide with the placeholders that replace the :NAME references. */
		if (has_references && is_symbol(token.text, "$"))
			return (struct rejection){ at, "numbered parameters are not supported",
						   "refer to a parameter as :NAME" };
	}
	return (struct rejection){ NULL, NULL, NULL };
}

/*
 * Return why a MariaDB statement cannot be run, or a rejection without a message if it can.
 * has_references says that the statement uses :NAME parameters.
 */
static struct rejection check_mariadb(struct span text, bool has_references)
{
	struct span first = first_token(text, SQL_TEXT_MARIADB);

	/*
	 * These keywords start a compound statement. Each statement inside it discards the warnings
	 * which would reveal that the server has altered a parameter's value.
	 */
	if (has_references &&
	    sql_text_accept(&text, SQL_TEXT_MARIADB, "begin declare if case loop while repeat for"))
		return (struct rejection){
			first.data, "parameters are not supported in a compound statement",
			"use separate statements, with \\expect for conditions"
		};
	if (sql_text_is_keyword(first, "delimiter"))
		return (struct rejection){ first.data, "DELIMITER is not supported",
					   "end a compound statement with ';' like any other" };
	return (struct rejection){ NULL, NULL, NULL };
}

/* Report that the work cannot be run, for the reason in err. Return -EINVAL. */
static int reject(const struct database_work *w, uint64_t line, const char *hint,
		  const struct err *err)
{
	struct participant_report report = {
		.kind = PARTICIPANT_FAILURE, .line = line, .message = err->text, .hint = hint
	};

	if (w->dialect->kind == SQL_TEXT_POSTGRES && sql_text_has_ambiguous_string(w->call->work))
		report.detail = "A string ends at \\', because " SQL_TEXT_ESCAPE_RULE ".";
	participant_send_report(w->call, &report);
	return -EINVAL;
}

/* Return 0 if a statement may be sent. Otherwise report why not, set err and return -EINVAL. */
static int check_statement(const struct database_work *w, const struct sql_statement *s,
			   bool has_references, struct err *err)
{
	bool is_postgres = w->dialect->kind == SQL_TEXT_POSTGRES;
	struct rejection rejection;

	if (is_postgres && sql_text_ends_transaction(s->text)) {
		const char *start = first_token(s->text, SQL_TEXT_POSTGRES).data;

		(void)err_set(err, -EINVAL, "transaction control statements are not allowed: %.*s",
			      (int)(s->text.data + s->text.len - start), start);
		return reject(w, s->line,
			      "only a file can have them: a plain BEGIN first, and COMMIT last",
			      err);
	}
	rejection = is_postgres ? check_postgres(s->text, has_references)
				: check_mariadb(s->text, has_references);
	if (rejection.message == NULL)
		return 0;
	(void)err_set(err, -EINVAL, "%s", rejection.message);
	return reject(w, sql_statement_line_at(s, (size_t)(rejection.at - s->text.data)),
		      rejection.hint, err);
}

/* --- Commands. */

static struct sql_command *add_command(struct database_work *w, struct span text)
{
	w->commands =
		mem_room(w->commands, w->command_count, &w->command_cap, sizeof(*w->commands));
	w->commands[w->command_count] = (struct sql_command){ .text = arena_copy(&w->arena, text) };
	return &w->commands[w->command_count++];
}

static void add_internal(struct database_work *w, struct span text)
{
	struct span statement;

	while (sql_text_next_statement(&text, w->dialect->kind, &statement))
		add_command(w, statement)->is_internal = true;
}

static void record_statement(struct database_work *w, struct sql_statement s)
{
	w->statements = mem_room(w->statements, w->statement_count, &w->statement_cap, sizeof(s));
	w->statements[w->statement_count++] = s;
}

/*
 * Make PostgreSQL fail before a statement whose strings it would read differently from the scanner.
 * Only the server knows the setting, which any earlier statement can change.
 */
static void add_string_check(struct database_work *w, struct sql_statement s)
{
	static const char check[] =
		"DO $do$ BEGIN IF pg_catalog.current_setting('standard_conforming_strings') "
		"OPERATOR(pg_catalog.=) 'off' THEN "
		"RAISE feature_not_supported USING MESSAGE = $$" SQL_TEXT_ESCAPE_RULE "$$, "
		"HINT = 'double the quote, or turn standard_conforming_strings on'; "
		"END IF; END $do$";

	(void)add_command(w, span_str(check));
	s.has_expectation = false;
	record_statement(w, s);
}

static size_t count_references(const struct sql_scan *scan, const struct sql_statement *s)
{
	size_t count = 0;

	for (struct sql_reference r = { 0 }; sql_scan_next_reference(scan, s, &r);)
		count++;
	return count;
}

/*
 * Add the command for one statement of the work, with each :NAME reference replaced by a
 * placeholder and its value attached. Return 0, or report the failure and return -EINVAL.
 */
static int add_statement(struct database_work *w, const struct sql_scan *scan,
			 const struct sql_statement *statement, struct err *err)
{
	size_t reference_count = count_references(scan, statement);
	size_t copied = 0; /* how much of the statement's text has been consumed */
	size_t values_size = 0;
	struct sql_value *values = NULL;
	struct sql_reference reference = { 0 };
	struct buf text = BUF_INIT(STATEMENT_BYTES);
	bool fits;

	if (check_statement(w, statement, reference_count > 0, err) < 0)
		return -EINVAL;
	if (reference_count > 0)
		values = arena_alloc(&w->arena, reference_count, sizeof(*values));
	/* Copy the text up to each reference, followed by the server's kind of placeholder. */
	for (size_t i = 0;
	     i < reference_count && sql_scan_next_reference(scan, statement, &reference); i++) {
		const struct txn_parameter *parameter =
			txn_parameters_find(w->call->parameters, reference.name);

		if (txn_parameter_check_declared(parameter, err) < 0) {
			buf_release(&text);
			return reject(w, sql_statement_line_at(statement, reference.start), NULL,
				      err);
		}
		values[i] = (struct sql_value){ parameter->value,
						parameter->type == TXN_PARAMETER_NUMBER };
		values_size += values[i].bytes.len;
		buf_add(&text, span_of(statement->text.data + copied, reference.start - copied));
		if (scan->kind == SQL_TEXT_MARIADB)
			buf_add_char(&text, '?');
		else
			buf_addf(&text, "$%zu", i + 1);
		copied = reference.end;
	}
	buf_add(&text, span_from(statement->text, copied));
	fits = buf_error(&text) == 0 && reference_count <= REFERENCES_MAX &&
	       values_size <= VALUES_BYTES;
	if (fits) {
		struct sql_command *command = add_command(w, buf_span(&text));

		command->values = values;
		command->value_count = reference_count;
	}
	buf_release(&text);
	if (fits)
		return 0;
	(void)err_set(err, -EINVAL, "the statement is too long or has too many parameters");
	return reject(w, statement->line, NULL, err);
}

static bool has_escaped_quote(struct span text)
{
	return memmem(text.data, text.len, "\\'", 2) != NULL ||
	       memmem(text.data, text.len, "\\\"", 2) != NULL;
}

/*
 * Join the last commands of the work into one, beginning with the first statement that contains \'
 * or \". Whether a backslash escapes a quote depends on MariaDB's sql_mode, so from there on only
 * the server can tell where a statement ends.
 */
static void join_ambiguous(struct database_work *w, const struct sql_scan *scan)
{
	/* The joined text stops before a file's final COMMIT, which is not sent. */
	const char *end = scan->commit != NULL ? scan->commit : scan->work.data + scan->work.len;
	size_t first_joined = w->statement_count;

	/* Search backward. Command w->first + i belongs to statement i. */
	for (size_t i = w->statement_count; i-- > 0;) {
		if (w->statements[i].has_expectation || w->commands[w->first + i].value_count > 0)
			break; /* a row count or a parameter needs a command of its own */
		if (w->statements[i].is_verbatim != scan->is_verbatim)
			break; /* inline work cannot be joined with the file that follows it */
		if (has_escaped_quote(w->statements[i].text))
			first_joined = i;
	}
	if (first_joined < w->statement_count) {
		const char *start = w->statements[first_joined].text.data;

		w->command_count = w->first + first_joined;
		(void)add_command(w, span_of(start, (size_t)(end - start)));
	}
}

static bool is_parameter(const void *arg, struct span name)
{
	return txn_parameters_find(*(const struct txn_parameters *)arg, name) != NULL;
}

/* Add the query that asks whether the work has changed anything, if the dialect has one. */
static void add_changes_query(struct database_work *w)
{
	const struct dialect *d = w->dialect;
	struct span work = w->call->work;

	if (d->changes == NULL) {
		if (w->command_count == 0)
			add_internal(w, SPAN_LITERAL("DO 0")); /* a call needs a command */
		return;
	}
	if (sql_text_has_word(work, "notify") || sql_text_has_word(work, "pg_notify"))
		add_internal(w, span_str(d->changes_if_notified));
	else
		add_internal(w, span_str(d->changes));
}

/*
 * MariaDB accepts SET TRANSACTION only before XA START, so send it first if the work starts with
 * it. It runs outside the branch, and so may have no quotes that could hide another statement.
 */
static void add_set_transaction(struct database_work *w, struct sql_scan *scan)
{
	struct sql_scan ahead = *scan; /* consume the statement only if it qualifies */
	struct sql_statement s;
	struct sql_token token;
	struct span rest;

	if (sql_scan_next(&ahead, &s, NULL) <= 0 || s.has_expectation)
		return; /* there is no valid statement, or \expect applies to it */
	rest = s.text;
	if (!sql_text_accept(&rest, scan->kind, "set"))
		return;
	(void)sql_text_accept(&rest, scan->kind, "session"); /* optional; it ends with the branch */
	if (!sql_text_accept(&rest, scan->kind, "transaction"))
		return;
	/* Only words and commas may follow. */
	while (sql_text_next_token(&rest, scan->kind, &token))
		if (token.type != SQL_TOKEN_WORD && !is_symbol(token.text, ","))
			return;
	add_internal(w, s.text);
	*scan = ahead;
}

int database_work_build(struct database_work *w, struct sql_call *call, struct err *err)
{
	struct sql_scan scan = { .work = w->call->work,
				 .kind = w->dialect->kind,
				 .is_verbatim = w->call->is_verbatim,
				 .inline_size = w->call->inline_size,
				 .is_parameter =
					 w->call->parameters.count > 0 ? is_parameter : NULL,
				 .arg = &w->call->parameters };
	struct sql_statement statement;
	int r;

	if (span_find(scan.work, '\0') < scan.work.len) {
		(void)err_set(err, -EINVAL, "the work contains a NUL byte");
		return reject(w, 0, NULL, err);
	}
	/* call->text has the statements that begin the branch. */
	if (call->text != NULL && scan.kind == SQL_TEXT_MARIADB)
		add_set_transaction(w, &scan);
	if (call->text != NULL)
		add_internal(w, span_str(call->text));

	/* The commands from w->first up to w->end are the user's statements. */
	w->first = w->command_count;
	while ((r = sql_scan_next(&scan, &statement, err)) > 0) {
		if (scan.kind == SQL_TEXT_POSTGRES && sql_text_has_ambiguous_string(statement.text))
			add_string_check(w, statement);
		if (add_statement(w, &scan, &statement, err) < 0)
			return -EINVAL;
		record_statement(w, statement);
	}
	if (r < 0)
		return reject(w, scan.error_line, NULL, err);
	if (scan.kind == SQL_TEXT_MARIADB)
		join_ambiguous(w, &scan);
	w->end = w->command_count;

	add_changes_query(w);
	call->text = NULL;
	call->commands = w->commands;
	call->command_count = w->command_count;
	return 0;
}

/* --- Results. */

/* Return the statement of the work at this place, or NULL for an internal command. */
static const struct sql_statement *statement_at(const struct database_work *w,
						struct sql_place place)
{
	size_t index = place.command - w->first;

	if (place.command < w->first || place.command >= w->end)
		return NULL;
	if (place.command + 1 == w->end) /* it may have been joined from several statements */
		index += place.done;
	return &w->statements[index < w->statement_count ? index : w->statement_count - 1];
}

static const char *null_if_empty(const char *text)
{
	return text[0] != '\0' ? text : NULL;
}

/* Convert the server's warning or error about the statement at this place into a report. */
static struct participant_report report_of(const struct database_work *w, struct sql_place place,
					   const struct sql_diagnostic *d)
{
	const struct sql_statement *s = statement_at(w, place);
	struct participant_report report = { .message = d->message,
					     .sqlstate = null_if_empty(d->state),
					     .detail = null_if_empty(d->detail),
					     .hint = null_if_empty(d->hint) };

	if (s == NULL)
		return report; /* an internal command has no line in the work */
	/* The server's line number is used only for the first statement of a command. */
	if (d->line > 0 && place.done == 0)
		report.line = s->text_line + d->line - 1;
	else
		report.line = s->line;
	return report;
}

/*
 * Report a result row of the user's SQL. A row of the final query for changes is stored in
 * w->changes instead, and the rows of other internal commands are dropped.
 */
static void on_row(void *arg, struct sql_place place, const struct sql_column *columns,
		   size_t count)
{
	struct database_work *w = arg;
	const struct sql_statement *s = statement_at(w, place);
	struct participant_report report = { .kind = PARTICIPANT_ROW, .column_count = count };
	struct participant_column *copies;

	if (place.command >= w->end && count > 0) /* the command follows the user's SQL */
		(void)snprintf(w->changes, sizeof(w->changes), "%.*s", (int)columns[0].value.len,
			       columns[0].value.data);
	if (s == NULL)
		return;
	copies = mem_zalloc(count + 1, sizeof(*copies));
	for (size_t i = 0; i < count; i++)
		copies[i] = (struct participant_column){ .name = columns[i].name,
							 .value = columns[i].value,
							 .is_null = columns[i].is_null };
	report.line = s->line;
	report.columns = copies;
	participant_send_report(w->call, &report);
	mem_free(copies);
}

static void on_warning(void *arg, struct sql_place place, const struct sql_diagnostic *warning)
{
	const struct database_work *w = arg;
	struct participant_report report = report_of(w, place, warning);

	report.kind = PARTICIPANT_WARNING;
	report.has_lasting_changes = w->has_lasting_changes != NULL && *w->has_lasting_changes;
	if (strcmp(warning->state, "00000") == 0) /* a plain notice */
		report.sqlstate = NULL;
	participant_send_report(w->call, &report);
}

/* Prefix err with the start of the statement, without leading comments. */
static void name_statement(const struct database_work *w, const struct sql_statement *s,
			   struct err *err)
{
	const char *start = first_token(s->text, w->dialect->kind).data;
	struct span text = span_from(s->text, (size_t)(start - s->text.data));
	size_t size = span_find(text, '\n');

	if (size > EXCERPT_BYTES)
		size = EXCERPT_BYTES;
	/* Do not cut inside a UTF-8 character. */
	while (size > 0 && size < text.len && (text.data[size] & 0xc0) == 0x80)
		size--;
	(void)err_wrap(err, -ERANGE, "%.*s%s", (int)size, text.data, size < text.len ? "..." : "");
}

/* Check a command's row count against \expect. On a mismatch, set w->mismatch and return false. */
static bool on_done(void *arg, size_t command, const uint64_t *rows)
{
	struct database_work *w = arg;
	const struct sql_statement *s = statement_at(w, (struct sql_place){ .command = command });

	if (s == NULL || !s->has_expectation)
		return true;
	if (rows == NULL)
		(void)err_set(&w->mismatch, -ERANGE, "the statement has no row count for \\expect");
	else if (sql_statement_check_rows(s, *rows, &w->mismatch) == 0)
		return true;
	name_statement(w, s, &w->mismatch);
	return false;
}

void database_work_observe(struct database_work *w, struct sql_call *call)
{
	call->observer = (struct sql_observer){
		.on_row = on_row, .on_warning = on_warning, .on_done = on_done, .arg = w
	};
}

/* Explain XAER_RMFAIL, with which MariaDB refuses a statement that would end the transaction. */
static bool explain_implicit_commit(const struct sql_answer *a, struct participant_report *report)
{
	if (strcmp(a->state, "XAE07") != 0 || report->line == 0)
		return false;
	report->message = "MySQL and MariaDB cannot run DDL or transaction control statements in "
			  "a distributed transaction";
	report->detail = "Statements such as CREATE, ALTER, DROP, TRUNCATE, GRANT and LOCK TABLES "
			 "commit implicitly, so they could not be rolled back.";
	report->hint = "change the schema separately; "
		       "give mariadb-dump -t --skip-add-locks --skip-disable-keys --skip-triggers "
		       "--skip-no-autocommit";
	return true;
}

const char *database_work_report_failure(const struct database_work *w, const struct sql_answer *a)
{
	struct participant_report report = report_of(w, a->place, &a->error);
	bool is_mismatch = w->mismatch.text[0] != '\0', has_own_message;

	report.kind = PARTICIPANT_FAILURE;
	report.is_retryable = a->outcome == SQL_REFUSED && w->dialect->is_retryable(a);
	lock_wait_explain(w->lock_wait, a, &report);
	if (is_mismatch)
		report.message = w->mismatch.text;
	has_own_message = is_mismatch || explain_implicit_commit(a, &report);
	participant_send_report(w->call, &report);
	return has_own_message ? report.message : a->text;
}

void database_work_release(struct database_work *w)
{
	lock_wait_free(w->lock_wait);
	arena_release(&w->arena);
	mem_free(w->commands);
	mem_free(w->statements);
}
