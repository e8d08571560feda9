/*
 * Checks that the plan parser has not changed the meaning of inline SQL by dropping its
 * indentation, comment lines and carriage returns.
 *
 * The check scans the SQL as the database will, and uses the origin that the parser has recorded
 * for each line to find what was dropped. If a string continues on an unindented line, the parser
 * has ended the SQL before that line, so the check sees an unclosed string.
 */
#include "core/txn/plan_work.h"

#include <errno.h>
#include <inttypes.h>

#include "codec/sql_scan.h"

#include "base/banned.h"

bool txn_plan_work_is_sql(const char *address, enum sql_text_kind *kind_out)
{
	struct span text = span_str(address);

	if (span_starts(text, SPAN_LITERAL("pg:")))
		*kind_out = SQL_TEXT_POSTGRES;
	else if (span_starts(text, SPAN_LITERAL("mysql:")))
		*kind_out = SQL_TEXT_MARIADB;
	else if (span_starts(text, SPAN_LITERAL("sqlite:")))
		*kind_out = SQL_TEXT_SQLITE;
	else
		return false;
	return true;
}

/* Return whether the statement is DO, or CREATE [OR REPLACE] FUNCTION or PROCEDURE. */
static bool has_code(struct span statement)
{
	struct sql_token token;

	while (sql_text_next_token(&statement, SQL_TEXT_POSTGRES, &token))
		if (!sql_text_is_keyword(token.text, "create") &&
		    !sql_text_is_keyword(token.text, "or") &&
		    !sql_text_is_keyword(token.text, "replace"))
			return sql_text_is_keyword(token.text, "do") ||
			       sql_text_is_keyword(token.text, "function") ||
			       sql_text_is_keyword(token.text, "procedure");
	return false;
}

/* Follows the statements of the work, in step with its quoted tokens. */
struct statement_cursor {
	struct sql_scan scan;
	const char *end; /* of the current statement */
	bool has_code;
};

/* Advance to the statement of this token, and return whether that statement has code. */
static bool is_in_code(struct statement_cursor *c, const struct sql_token *token)
{
	struct sql_statement statement;

	while (c->end <= token->text.data) {
		bool is_valid = sql_scan_next(&c->scan, &statement, NULL) > 0;
		struct span text = is_valid ? statement.text : c->scan.work;

		c->end = text.data + text.len;
		c->has_code =
			!is_valid || has_code(text); /* the participant rejects invalid work */
	}
	return c->has_code;
}

/*
 * Return what is wrong with a token that is not closed, or that is quoted and spans lines, or NULL
 * if it is harmless. The token starts in lines[0] and ends in lines[last].
 */
static const char *find_problem(const struct sql_token *token, const struct txn_plan_line *lines,
				size_t last, struct statement_cursor *cursor)
{
	if (!token->is_closed)
		return token->type == SQL_TOKEN_COMMENT ? "the comment is not closed"
							: "the quoted string is not closed";
	if (last > 0 && token->type != SQL_TOKEN_DOLLAR_QUOTED)
		return "a quoted string cannot span lines in a plan";
	/* The token is dollar-quoted. It may span lines only as the body of a routine. */
	if (!is_in_code(cursor, token))
		return "a dollar-quoted string can span lines only in DO, CREATE FUNCTION and "
		       "CREATE PROCEDURE";
	/* A gap in the line numbers means that the parser has dropped a comment line. */
	if (lines[last].number - lines[0].number != last)
		return "the dollar-quoted string would lose a line that starts with #";
	for (size_t i = 0; i < last; i++)
		if (lines[i].had_carriage_return)
			return "the dollar-quoted string would lose a carriage return";
	return NULL;
}

int txn_plan_work_check(const struct txn_plan_participant *part, struct err *err)
{
	struct span work = txn_plan_inline_work(part);
	struct sql_long_quote quote = { 0 };
	struct statement_cursor cursor = { .scan = { .work = work }, .end = work.data };

	if (!txn_plan_work_is_sql(part->address, &cursor.scan.kind))
		return 0;
	/* Examine each quoted token that spans lines, and any token that is not closed. */
	while (sql_scan_next_long_quote(work, cursor.scan.kind, &quote)) {
		const struct txn_plan_line *line = &part->work_lines[quote.line - 1];
		const char *problem =
			find_problem(&quote.token, line, quote.last_line - quote.line, &cursor);

		/* If a string may end at \', that is the likely cause, so explain the rule. */
		if (problem != NULL && cursor.scan.kind == SQL_TEXT_POSTGRES &&
		    sql_text_has_ambiguous_string(work))
			return err_set_hinted(
				err, -EBADMSG,
				ERR_TEXT("line %" PRIu32 ": %s", line->number, problem), "%s",
				SQL_TEXT_ESCAPE_RULE);
		if (problem != NULL)
			return err_set_hinted(
				err, -EBADMSG,
				ERR_TEXT("line %" PRIu32 ": %s", line->number, problem),
				"pass the value with -v NAME=VALUE and write :NAME, or "
				"read the work from a file with < FILE");
	}
	return 0;
}
