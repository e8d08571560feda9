/*
 * Implements the lexical rules that determine where a statement ends (PostgreSQL 15, section 4.1;
 * MariaDB, "Comment Syntax" and "String Literals"). An unterminated string or comment extends the
 * statement to the end of the text, and the server then rejects it.
 *
 * Each skip_ function returns the offset just past the construct that it skips.
 */
#include "codec/sql_text.h"

#include <ctype.h>
#include <string.h>
#include <strings.h>

#include "base/banned.h"

static bool is_word(char c)
{
	return isalnum((unsigned char)c) || c == '_' || (c & 0x80) != 0;
}

static bool has_prefix_at(struct span s, size_t at, const char *text)
{
	return at < s.len && s.data[at] == text[0] && span_starts(span_from(s, at), span_str(text));
}

/* Skip to the end of a quoted token. A doubled quote does not close it. */
static size_t skip_quoted(struct span s, size_t at, char quote, bool has_escapes)
{
	for (; at < s.len; at++) {
		if (has_escapes && s.data[at] == '\\')
			at++;
		else if (s.data[at] == quote && at + 1 < s.len && s.data[at + 1] == quote)
			at++;
		else if (s.data[at] == quote)
			return at + 1;
	}
	return s.len;
}

/* Skip a block comment. In PostgreSQL, block comments nest. */
static size_t skip_comment(struct span s, size_t at, bool is_nested)
{
	size_t depth = 1;

	for (at += 2; at < s.len; at++) {
		if (has_prefix_at(s, at, "*/")) {
			at++;
			depth--;
		} else if (is_nested && has_prefix_at(s, at, "/*")) {
			at++;
			depth++;
		}
		if (depth == 0)
			return at + 1;
	}
	return s.len;
}

/* Skip to the end of the line. In PostgreSQL, a carriage return also ends a line. */
static size_t skip_line(struct span s, size_t at, enum sql_text_kind kind)
{
	while (at < s.len && s.data[at] != '\n' && (s.data[at] != '\r' || kind == SQL_TEXT_MARIADB))
		at++;
	return at;
}

/* Skip a dollar-quoted string ($tag$ ... $tag$), or only the '$' if it does not start one. */
static size_t skip_dollars(struct span s, size_t at)
{
	size_t end = at + 1;
	struct span tag;
	const char *ending;

	while (end < s.len && is_word(s.data[end]))
		end++;
	if (end == s.len || s.data[end] != '$' || isdigit((unsigned char)s.data[at + 1]))
		return at + 1;
	tag = span_of(s.data + at, end + 1 - at);
	ending = memmem(s.data + end + 1, s.len - end - 1, tag.data, tag.len);
	return ending == NULL ? s.len : (size_t)(ending - s.data) + tag.len;
}

static bool is_line_comment(struct span s, size_t at, enum sql_text_kind kind)
{
	if (kind != SQL_TEXT_MARIADB)
		return has_prefix_at(s, at, "--");
	return s.data[at] == '#' || (has_prefix_at(s, at, "--") && at + 2 < s.len &&
				     isspace((unsigned char)s.data[at + 2]));
}

/* Return whether an executable comment, whose contents MariaDB runs, starts at this offset. */
static bool is_executable_comment(struct span s, size_t at, enum sql_text_kind kind)
{
	return kind == SQL_TEXT_MARIADB &&
	       (has_prefix_at(s, at, "/*!") || has_prefix_at(s, at, "/*M!"));
}

/* Skip whitespace and comments. */
static size_t skip_spaces(struct span s, size_t at, enum sql_text_kind kind)
{
	while (at < s.len) {
		if (isspace((unsigned char)s.data[at]))
			at++;
		else if (is_line_comment(s, at, kind))
			at = skip_line(s, at, kind);
		else if (has_prefix_at(s, at, "/*") && !is_executable_comment(s, at, kind))
			at = skip_comment(s, at, kind != SQL_TEXT_MARIADB);
		else
			break;
	}
	return at;
}

/* Skip a PostgreSQL escape string, including any continuation that starts on a later line. */
static size_t skip_escaped(struct span s, size_t at)
{
	for (;;) {
		size_t end = skip_quoted(s, at, '\'', true);
		bool has_newline = false;

		at = end;
		while (at < s.len &&
		       (isspace((unsigned char)s.data[at]) || has_prefix_at(s, at, "--"))) {
			has_newline = has_newline || s.data[at] == '\n' || s.data[at] == '\r';
			at = s.data[at] == '-' ? skip_line(s, at, SQL_TEXT_POSTGRES) : at + 1;
		}
		if (!has_newline || !has_prefix_at(s, at, "'"))
			return end;
		at++;
	}
}

/* Skip one token. A ';' inside a token does not end the statement. */
static size_t skip_token(struct span s, size_t at, enum sql_text_kind kind)
{
	bool is_postgres = kind != SQL_TEXT_MARIADB;
	size_t start = at;

	switch (s.data[at]) {
	case '\'':
		return skip_quoted(s, at + 1, '\'', kind != SQL_TEXT_POSTGRES);
	case '"':
		return skip_quoted(s, at + 1, '"', !is_postgres);
	case '`':
		return is_postgres ? at + 1 : skip_quoted(s, at + 1, '`', false);
	case '$':
		return is_postgres ? skip_dollars(s, at) : at + 1;
	default:
		break;
	}
	while (at < s.len && is_word(s.data[at]))
		at++;
	if (at == start)
		return at + 1;
	/* In PostgreSQL, E'...' is an escape string, and an identifier can contain '$'. */
	if (is_postgres && at == start + 1 && (s.data[start] | 0x20) == 'e' &&
	    has_prefix_at(s, at, "'"))
		return skip_escaped(s, at + 1);
	while (is_postgres && at < s.len && (is_word(s.data[at]) || s.data[at] == '$'))
		at++;
	return at;
}

/* Return the next word and advance *at past it. The result is empty if no word follows. */
static struct span next_word(struct span s, size_t *at)
{
	size_t start = skip_spaces(s, *at, SQL_TEXT_POSTGRES), end = start;

	while (end < s.len && is_word(s.data[end]))
		end++;
	*at = end;
	return span_of(s.data + start, end - start);
}

static bool is_keyword(struct span word, const char *text)
{
	return word.len == strlen(text) && strncasecmp(word.data, text, word.len) == 0;
}

static size_t skip_to_semicolon(struct span s, size_t at, enum sql_text_kind kind)
{
	while (at < s.len && s.data[at] != ';')
		at = skip_spaces(s, skip_token(s, at, kind), kind);
	return at;
}

/* Return whether the statement starts with CREATE [OR REPLACE] FUNCTION or PROCEDURE. */
static bool is_routine(struct span s, size_t at)
{
	struct span word;

	if (!is_keyword(next_word(s, &at), "create"))
		return false;
	word = next_word(s, &at);
	if (is_keyword(word, "or") && is_keyword(next_word(s, &at), "replace"))
		word = next_word(s, &at);
	return is_keyword(word, "function") || is_keyword(word, "procedure");
}

/* Skip a routine body. Its END is at the start of a statement, unlike the END of a CASE. */
static size_t skip_body(struct span s, size_t at, enum sql_text_kind kind)
{
	for (;;) {
		size_t behind = at;

		if (is_keyword(next_word(s, &behind), "end"))
			return behind;
		at = skip_to_semicolon(s, skip_spaces(s, at, kind), kind);
		if (at == s.len)
			return at;
		at++;
	}
}

/*
 * Skip a routine definition through its BEGIN ATOMIC ... END body, or to its end if it has none.
 * Inside parentheses, these words are identifiers.
 */
static size_t skip_routine(struct span s, size_t at, enum sql_text_kind kind)
{
	size_t opened = 0, closed = 0;
	bool follows_begin = false;

	while (at < s.len && s.data[at] != ';') {
		size_t end = skip_token(s, at, kind);
		struct span piece = span_of(s.data + at, end - at);

		if (follows_begin && is_keyword(piece, "atomic"))
			return skip_spaces(s, skip_body(s, end, kind), kind);
		opened += is_keyword(piece, "(");
		closed += is_keyword(piece, ")");
		follows_begin = opened == closed && is_keyword(piece, "begin");
		at = skip_spaces(s, end, kind);
	}
	return at;
}

bool sql_text_next_statement(struct span *rest, enum sql_text_kind kind, struct span *statement_out)
{
	size_t start = 0, at = 0;

	while ((at = skip_spaces(*rest, at, kind)) < rest->len && rest->data[at] == ';')
		start = ++at;
	if (at == rest->len)
		return false;
	if (kind != SQL_TEXT_MARIADB && is_routine(*rest, at))
		at = skip_routine(*rest, at, kind);
	at = skip_to_semicolon(*rest, at, kind);
	*statement_out = span_of(rest->data + start, at - start);
	*rest = span_from(*rest, at);
	return true;
}

bool sql_text_ends_transaction(struct span statement)
{
	static const char *const always[] = { "begin", "start", "commit", "end", "abort" };
	size_t at = 0;
	struct span first = next_word(statement, &at), next;

	for (size_t i = 0; i < sizeof(always) / sizeof(always[0]); i++)
		if (is_keyword(first, always[i]))
			return true;
	next = next_word(statement, &at);
	if (is_keyword(first, "prepare"))
		return is_keyword(next, "transaction");
	if (!is_keyword(first, "rollback"))
		return false;
	/* ROLLBACK [WORK | TRANSACTION] TO [SAVEPOINT] x */
	if (is_keyword(next, "work") || is_keyword(next, "transaction"))
		next = next_word(statement, &at);
	return !is_keyword(next, "to");
}

/* The word may follow a digit, which is the version number in a MariaDB executable comment. */
bool sql_text_has_word(struct span text, const char *word)
{
	size_t size = strlen(word);

	for (size_t at = 0; at + size <= text.len; at++) {
		const char *p = text.data + at;

		if ((p[0] | 0x20) == (word[0] | 0x20) && strncasecmp(p, word, size) == 0 &&
		    (at == 0 || !is_word(p[-1]) || isdigit((unsigned char)p[-1])) &&
		    (at + size == text.len || !is_word(p[size])))
			return true;
	}
	return false;
}
