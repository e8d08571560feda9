/*
 * Scans the SQL script of a tpc-coord participant (its "work") for statements, references to
 * parameters (:NAME), and \expect directives, which give a statement's expected number of rows.
 *
 * The directives divide the script into sections, and codec/sql_text splits each section into
 * statements. A directive applies to the last statement before it. Scanning takes time linear in
 * the size of the script.
 *
 * The script is either inline text or a file, which some inline text may precede. A file is taken
 * "verbatim", without directives or references. scan->at is the offset up to which it has been
 * read.
 */
#include "codec/sql_scan.h"

#include <ctype.h>
#include <errno.h>
#include <inttypes.h>

#include "base/num.h"
#include "base/utf8.h"

#include "base/banned.h"

static uint64_t count_newlines(const char *from, const char *to)
{
	uint64_t count = 0;

	for (; from < to; from++)
		count += *from == '\n';
	return count;
}

static const char *end_of(struct span s)
{
	return s.data + s.len;
}

static bool is_symbol(const struct sql_token *token, char c)
{
	return token->type == SQL_TOKEN_SYMBOL && token->text.data[0] == c;
}

static void advance(struct sql_scan *scan, const char *to)
{
	scan->newline_count += count_newlines(scan->work.data + scan->at, to);
	scan->at = (size_t)(to - scan->work.data);
}

static int fail_at(struct sql_scan *scan, const char *place, const char *what, struct err *err)
{
	scan->error_line = 1 + count_newlines(scan->work.data, place);
	return err_set(err, -EBADMSG, "%s", what);
}

static bool is_in_file(const struct sql_scan *scan)
{
	return scan->is_verbatim && scan->at >= scan->inline_size;
}

/* Return where the current part ends. No statement continues from inline work into the file. */
static size_t part_end(const struct sql_scan *scan)
{
	return scan->at < scan->inline_size ? scan->inline_size : scan->work.len;
}

/* Return the offset of the next directive, or the end of the part. \N is MariaDB's NULL. */
static size_t find_directive(const struct sql_scan *scan)
{
	struct span rest = span_of(scan->work.data + scan->at, part_end(scan) - scan->at);
	struct sql_token token;

	if (is_in_file(scan) || span_find(rest, '\\') == rest.len)
		return part_end(scan);
	while (sql_text_next_token(&rest, scan->kind, &token))
		if (is_symbol(&token, '\\') && rest.len > 0 &&
		    isalpha((unsigned char)rest.data[0]) && rest.data[0] != 'N')
			return (size_t)(token.text.data - scan->work.data);
	return part_end(scan);
}

static bool is_first_on_line(struct span work, size_t at)
{
	while (at > 0 && (work.data[at - 1] == ' ' || work.data[at - 1] == '\t'))
		at--;
	return at == 0 || work.data[at - 1] == '\n';
}

/* Parse N, N.. or N..M into the statement's bounds on the number of rows. */
static bool parse_range(struct span text, struct sql_statement *statement)
{
	size_t dot = span_find(text, '.');
	struct span rest = span_from(text, dot);

	if (num_parse(span_of(text.data, dot), 0, UINT64_MAX, &statement->rows_min) < 0)
		return false;
	if (rest.len == 0) {
		statement->rows_max = statement->rows_min;
		return true;
	}
	if (!span_starts(rest, SPAN_LITERAL("..")))
		return false;
	if (rest.len == 2)
		return true; /* "N..": rows_max stays unbounded */
	return num_parse(span_from(rest, 2), statement->rows_min, UINT64_MAX,
			 &statement->rows_max) == 0;
}

/*
 * Apply the directive at offset scan->end to the statement, which is NULL if the section has none,
 * and advance past it. Return 1 or -EBADMSG.
 */
static int read_directive(struct sql_scan *scan, struct sql_statement *statement, struct err *err)
{
	struct span line = span_from(scan->work, scan->end), rest, name = { 0 };

	line.len = span_find(line, '\n');
	rest = line;
	(void)span_word(&rest, &name); /* the line starts with a backslash */
	if (!span_equal(name, SPAN_LITERAL("\\expect")))
		return fail_at(scan, line.data, "unknown directive: only \\expect is supported",
			       err);
	if (!is_first_on_line(scan->work, scan->end))
		return fail_at(scan, line.data, "\\expect must be alone on its line", err);
	/*
	 * Without a statement, the directive is either the first thing in the script (scan->at is
	 * 0), or directly follows another directive.
	 */
	if (statement == NULL)
		return fail_at(scan, line.data,
			       scan->at == 0 ? "\\expect must follow the statement that it checks"
					     : "a statement can have only one \\expect",
			       err);
	if (!parse_range(span_trim(rest), statement))
		return fail_at(scan, line.data,
			       "invalid \\expect: expected only N, N.. or N..M, with N <= M", err);
	statement->has_expectation = true;
	advance(scan, end_of(line));
	return 1;
}

static bool has_statement(struct span text, enum sql_text_kind kind)
{
	struct sql_token token;

	while (sql_text_next_token(&text, kind, &token))
		if (!is_symbol(&token, ';'))
			return true;
	return false;
}

/*
 * Fill in *statement from its text, without leading whitespace and trailing comments, and advance
 * past it. Return 1, or -EBADMSG if it ends in a comment that is not closed.
 */
static int read_statement(struct sql_scan *scan, struct span text, struct sql_statement *statement,
			  struct err *err)
{
	struct sql_token first, last;
	struct span rest, trimmed;

	while (isspace((unsigned char)text.data[0]))
		text = span_from(text, 1);
	rest = text;
	(void)sql_text_next_token(&rest, scan->kind, &first); /* a statement is not empty */
	last = first;
	while (sql_text_next_token(&rest, scan->kind, &last))
		continue; /* find the last token */
	/* Only an unclosed comment is a token. SQLite would silently ignore all that follows. */
	if (last.type == SQL_TOKEN_COMMENT)
		return fail_at(scan, last.text.data, "the comment is not closed", err);
	advance(scan, text.data); /* this updates scan->newline_count */
	trimmed = span_of(text.data, (size_t)(end_of(last.text) - text.data));
	*statement = (struct sql_statement){ .text = trimmed,
					     .text_line = scan->newline_count + 1,
					     .is_verbatim = is_in_file(scan),
					     .rows_max = UINT64_MAX };
	statement->line = sql_statement_line_at(statement, (size_t)(first.text.data - text.data));
	advance(scan, end_of(text));
	return 1;
}

/* Skip a \restrict or \unrestrict line of pg_dump, which only forbids other meta-commands. */
static bool skip_restrict(struct sql_scan *scan)
{
	struct span rest = span_from(scan->work, scan->at);
	struct sql_token key;

	(void)sql_text_accept(&rest, scan->kind, ";"); /* it ends the previous statement, if any */
	if (!sql_text_accept(&rest, scan->kind, "\\") ||
	    !sql_text_accept(&rest, scan->kind, "restrict unrestrict"))
		return false;
	/* The rest of the line must be exactly one word, the key. */
	rest.len = span_find(rest, '\n');
	if (!sql_text_next_token(&rest, scan->kind, &key) || key.type != SQL_TOKEN_WORD ||
	    span_trim(rest).len > 0)
		return false;
	advance(scan, end_of(rest));
	return true;
}

/*
 * Read the next statement of the current part of the script (its inline text or its file), together
 * with the directive that follows it, if any. Return 1, 0 at the end of the part, or -EBADMSG.
 */
static int next_statement(struct sql_scan *scan, struct sql_statement *statement_out,
			  struct err *err)
{
	size_t end_of_part = part_end(scan);
	struct span section, text;
	int r;

	while (is_in_file(scan) && scan->kind == SQL_TEXT_POSTGRES && skip_restrict(scan))
		continue; /* skip the \restrict lines that pg_dump writes */
	if (scan->at == scan->work.len)
		return 0;
	/* Once a section is used up, find the end of the next one: a directive, or end_of_part. */
	if (scan->end <= scan->at)
		scan->end = find_directive(scan);
	section = span_of(scan->work.data + scan->at, scan->end - scan->at);
	if (!sql_text_next_statement(&section, scan->kind, &text)) {
		if (scan->end == end_of_part)
			return 0; /* neither a statement nor a directive is left */
		return read_directive(scan, NULL, err); /* fails, since it has no statement */
	}
	r = read_statement(scan, text, statement_out, err);
	if (r < 0)
		return r;
	if (scan->end == end_of_part)
		return r; /* no directive follows */
	if (has_statement(section, scan->kind))
		return r; /* the directive belongs to a later statement */
	return read_directive(scan, statement_out, err);
}

/* Return whether a statement has one of these verbs, and no option that would be lost with it. */
static bool is_plain_command(struct span text, enum sql_text_kind kind, const char *verbs)
{
	if (!sql_text_accept(&text, kind, verbs))
		return false;
	if (kind == SQL_TEXT_SQLITE) /* the coordinator takes the write lock in any case */
		(void)sql_text_accept(&text, kind, "deferred immediate exclusive");
	(void)sql_text_accept(&text, kind, "transaction work"); /* both are optional */
	return !has_statement(text, kind);
}

/*
 * Look ahead for a BEGIN and a COMMIT without options that enclose all statements other than SQLite
 * pragmas. If there are such, point scan->begin and scan->commit at them, so that they are skipped.
 */
static void find_wrapper(struct sql_scan *scan)
{
	struct sql_scan ahead = *scan;
	struct sql_statement statement;
	struct span first = { 0 }, last = { "", 0 };

	while (next_statement(&ahead, &statement, NULL) > 0) {
		if (scan->kind == SQL_TEXT_SQLITE &&
		    sql_text_accept(&statement.text, scan->kind, "pragma"))
			continue;
		if (first.len == 0 && !is_plain_command(statement.text, scan->kind, "begin start"))
			return; /* the first statement is not BEGIN or START */
		if (first.len == 0)
			first = statement.text;
		last = statement.text;
	}
	if (is_plain_command(last, scan->kind, "commit end")) {
		scan->begin = first.data;
		scan->commit = last.data;
	}
}

int sql_scan_next(struct sql_scan *scan, struct sql_statement *statement_out, struct err *err)
{
	int r;

	/* The first inline_size bytes, if any, are inline SQL that precedes the text of a file. */
	if (scan->at < scan->inline_size) {
		r = next_statement(scan, statement_out, err);
		if (r != 0)
			return r;
		advance(scan, scan->work.data + scan->inline_size);
	}
	/*
	 * At the start of the main text, skip a byte order mark. In a file, also look for an
	 * enclosing BEGIN and COMMIT, which sets scan->begin and scan->commit.
	 */
	if (scan->at == scan->inline_size) {
		scan->at = scan->work.len - utf8_skip_bom(span_from(scan->work, scan->at)).len;
		if (scan->is_verbatim)
			find_wrapper(scan);
	}
	/* Skip the BEGIN and COMMIT that enclose a file's statements. */
	do
		r = next_statement(scan, statement_out, err);
	while (r > 0 && (statement_out->text.data == scan->begin ||
			 statement_out->text.data == scan->commit));
	return r;
}

/* Return whether a colon directly after this token is SQL syntax, and not part of a reference. */
static bool makes_colon_sql(const struct sql_token *token)
{
	return token->type != SQL_TOKEN_SYMBOL || is_symbol(token, ':') || is_symbol(token, ')') ||
	       is_symbol(token, ']');
}

bool sql_scan_next_reference(const struct sql_scan *scan, const struct sql_statement *statement,
			     struct sql_reference *reference)
{
	struct span rest = span_from(statement->text, reference->end);
	/* Where a colon would be SQL syntax, because of the token directly before it; or NULL. */
	const char *sql_colon_at = reference->end > 0 ? rest.data : NULL;
	const char *reference_colon = NULL; /* the previous token, if it can start a reference */
	struct sql_token token;

	if (statement->is_verbatim)
		return false; /* statements from a file have no references */
	if (scan->is_parameter == NULL)
		return false; /* there are no parameters */
	while (sql_text_next_token(&rest, scan->kind, &token)) {
		bool follows_colon =
			reference_colon != NULL && token.text.data == reference_colon + 1;

		if (follows_colon && token.type == SQL_TOKEN_WORD &&
		    scan->is_parameter(scan->arg, token.text)) {
			reference->start = (size_t)(reference_colon - statement->text.data);
			reference->end = reference->start + 1 + token.text.len;
			reference->name = token.text;
			return true;
		}
		/* A colon starts no reference directly after certain tokens, as in "a::int". */
		reference_colon = NULL;
		if (is_symbol(&token, ':') && token.text.data != sql_colon_at)
			reference_colon = token.text.data;
		sql_colon_at = makes_colon_sql(&token) ? end_of(token.text) : NULL;
	}
	return false;
}

uint64_t sql_statement_line_at(const struct sql_statement *statement, size_t offset)
{
	struct span text = statement->text;

	return statement->text_line +
	       count_newlines(text.data, text.data + (offset < text.len ? offset : text.len));
}

int sql_statement_check_rows(const struct sql_statement *statement, uint64_t count, struct err *err)
{
	uint64_t min = statement->rows_min, max = statement->rows_max;

	if (count >= min && count <= max)
		return 0;
	if (min == max || max == UINT64_MAX)
		return err_set(err, -ERANGE, "expected %s%" PRIu64 " row%s, got %" PRIu64,
			       min == max ? "" : "at least ", min, num_plural(min), count);
	return err_set(err, -ERANGE, "expected %" PRIu64 " to %" PRIu64 " rows, got %" PRIu64, min,
		       max, count);
}

bool sql_scan_next_long_quote(struct span work, enum sql_text_kind kind,
			      struct sql_long_quote *quote)
{
	bool is_first = quote->line == 0;
	const char *from = is_first ? work.data : end_of(quote->token.text);
	struct span rest = is_first ? work : span_from(work, (size_t)(from - work.data));
	struct sql_token token;

	while (sql_text_next_token(&rest, kind, &token)) {
		if (token.is_closed && span_find(token.text, '\n') == token.text.len)
			continue; /* a complete token on one line */
		quote->token = token;
		/* Count the lines from the end of the previous result, or from the start. */
		quote->line =
			(is_first ? 1 : quote->last_line) + count_newlines(from, token.text.data);
		quote->last_line =
			quote->line + count_newlines(token.text.data, end_of(token.text));
		return true;
	}
	return false;
}
