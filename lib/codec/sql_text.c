/*
 * Splits SQL text into tokens and statements, and recognizes statements that end a transaction.
 *
 * Implements the lexical rules that determine where a statement ends (PostgreSQL 15, section 4.1;
 * MariaDB, "Comment Syntax" and "String Literals"; SQLite, "Keywords" and "Comment Syntax"). An
 * unterminated string or comment extends the statement to the end of the text.
 *
 * Each skip_ function returns the offset just past the construct that it skips, such as a string or
 * a comment. If the construct is unterminated, the low-level functions (skip_raw_token and those
 * above it in this file) signal that by returning an offset beyond the end of the text.
 */
#include "codec/sql_text.h"

#include <ctype.h>
#include <string.h>
#include <strings.h>

#include "base/array.h"

#include "base/banned.h"

static bool is_word(char c)
{
	return isalnum((unsigned char)c) || c == '_' || (c & 0x80) != 0;
}

static bool is_postgres(enum sql_text_kind kind)
{
	return kind == SQL_TEXT_POSTGRES || kind == SQL_TEXT_POSTGRES_ESCAPES;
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
	return s.len + 1;
}

/* Skip a block comment. In PostgreSQL, block comments nest. */
static size_t skip_comment(struct span s, size_t at, bool is_nested)
{
	size_t depth = 1;

	/* Both delimiters have two characters, so a match advances by one more. */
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
	return s.len + 1; /* the comment is not closed */
}

/* Skip to the end of the line. In PostgreSQL, a carriage return also ends a line. */
static size_t skip_line(struct span s, size_t at, enum sql_text_kind kind)
{
	while (at < s.len && s.data[at] != '\n' && (s.data[at] != '\r' || !is_postgres(kind)))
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
	return ending == NULL ? s.len + 1 : (size_t)(ending - s.data) + tag.len;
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

static bool is_block_comment(struct span s, size_t at, enum sql_text_kind kind)
{
	return has_prefix_at(s, at, "/*") && !is_executable_comment(s, at, kind);
}

/* Skip whitespace and comments. A comment that is not closed is left, and counts as a token. */
static size_t skip_spaces(struct span s, size_t at, enum sql_text_kind kind)
{
	while (at < s.len) {
		size_t end = at;

		if (isspace((unsigned char)s.data[at]))
			end = at + 1;
		else if (is_line_comment(s, at, kind))
			end = skip_line(s, at, kind);
		else if (is_block_comment(s, at, kind))
			end = skip_comment(s, at, is_postgres(kind));
		if (end == at)
			break; /* a token starts here */
		if (end > s.len)
			break; /* the comment is not closed */
		at = end;
	}
	return at;
}

/*
 * Skip a PostgreSQL escape string, starting after its opening E'. Another quoted string continues
 * it if only whitespace and comments with at least one newline lie between the two.
 */
static size_t skip_escaped(struct span sql, size_t at)
{
	for (;;) {
		const bool has_escapes = true;
		size_t end = skip_quoted(sql, at, '\'', has_escapes);
		bool has_newline = false;

		/* Look past whitespace and "--" comments for a continuation. */
		at = end;
		while (at < sql.len &&
		       (isspace((unsigned char)sql.data[at]) || has_prefix_at(sql, at, "--"))) {
			has_newline = has_newline || sql.data[at] == '\n' || sql.data[at] == '\r';
			at = sql.data[at] == '-' ? skip_line(sql, at, SQL_TEXT_POSTGRES) : at + 1;
		}
		if (!has_newline || !has_prefix_at(sql, at, "'"))
			return end;
		at++; /* past the continuation's opening quote */
	}
}

/*
 * Skip the token at `at`: a quoted string or identifier, a word, or any other single character.
 * Whitespace and closed comments must have been skipped already.
 */
static size_t skip_raw_token(struct span sql, size_t at, enum sql_text_kind kind)
{
	const size_t unterminated = sql.len + 1;
	size_t start = at;

	switch (sql.data[at]) {
	/* The last argument of skip_quoted tells whether a backslash escapes a character. */
	case '\'':
		return skip_quoted(sql, at + 1, '\'',
				   kind == SQL_TEXT_POSTGRES_ESCAPES || kind == SQL_TEXT_MARIADB);
	case '"':
		return skip_quoted(sql, at + 1, '"', kind == SQL_TEXT_MARIADB);
	case '`': /* quotes an identifier, except in PostgreSQL */
		return is_postgres(kind) ? at + 1
					 : skip_quoted(sql, at + 1, '`', /* has_escapes */ false);
	case '[': /* quotes an identifier only in SQLite */
		if (kind != SQL_TEXT_SQLITE)
			return at + 1;
		return at + 1 + span_find(span_from(sql, at), ']');
	case '$': /* may start a dollar-quoted string in PostgreSQL */
		return is_postgres(kind) ? skip_dollars(sql, at) : at + 1;
	case '/': /* a comment that reaches this function is not closed */
		return is_block_comment(sql, at, kind) ? unterminated : at + 1;
	default:
		break;
	}
	if (!is_word(sql.data[at]))
		return at + 1;
	while (at < sql.len && (is_word(sql.data[at]) || sql.data[at] == '$'))
		at++;
	/* In PostgreSQL, E'...' is an escape string. Setting 0x20 converts to lower case. */
	if (is_postgres(kind) && at == start + 1 && (sql.data[start] | 0x20) == 'e' &&
	    has_prefix_at(sql, at, "'"))
		return skip_escaped(sql, at + 1);
	return at;
}

/* Skip one token. A ';' inside a token does not end the statement. */
static size_t skip_token(struct span s, size_t at, enum sql_text_kind kind)
{
	size_t end = skip_raw_token(s, at, kind);

	return end < s.len ? end : s.len;
}

static enum sql_token_type type_of(struct span token, bool is_closed)
{
	if (token.len == 1 && is_closed)
		return is_word(token.data[0]) ? SQL_TOKEN_WORD : SQL_TOKEN_SYMBOL;
	if (token.data[0] == '/')
		return SQL_TOKEN_COMMENT;
	if (token.data[0] == '$')
		return SQL_TOKEN_DOLLAR_QUOTED;
	/* E'...' starts like a word, but is a string. */
	return is_word(token.data[0]) && token.data[1] != '\'' ? SQL_TOKEN_WORD : SQL_TOKEN_QUOTED;
}

bool sql_text_next_token(struct span *rest, enum sql_text_kind kind, struct sql_token *token_out)
{
	size_t at = skip_spaces(*rest, 0, kind), end;

	if (at == rest->len)
		return false;
	end = skip_raw_token(*rest, at, kind);
	token_out->is_closed = end <= rest->len;
	token_out->text = span_of(rest->data + at, (token_out->is_closed ? end : rest->len) - at);
	token_out->type = type_of(token_out->text, token_out->is_closed);
	*rest = span_from(*rest, at + token_out->text.len);
	return true;
}

bool sql_text_is_keyword(struct span word, const char *text)
{
	return span_case_equal(word, span_str(text));
}

bool sql_text_accept(struct span *text, enum sql_text_kind kind, const char *keywords)
{
	struct span rest = *text, list = span_str(keywords), keyword;
	struct sql_token token;

	if (!sql_text_next_token(&rest, kind, &token))
		return false;
	while (span_word(&list, &keyword))
		if (span_case_equal(token.text, keyword)) {
			*text = rest;
			return true;
		}
	return false;
}

/* If the next token is one of these keywords, advance *at past it and return true. */
static bool accept_keyword(struct span s, size_t *at, enum sql_text_kind kind, const char *text)
{
	struct span rest = span_from(s, *at);
	bool is_found = sql_text_accept(&rest, kind, text);

	*at = s.len - rest.len;
	return is_found;
}

/*
 * Skip to the ';' that ends the statement, or to the end of the text. In PostgreSQL, a ';' in
 * parentheses does not count, because it separates the actions of a rule.
 */
static size_t skip_to_semicolon(struct span s, size_t at, enum sql_text_kind kind)
{
	size_t depth = 0;

	while (at < s.len && (s.data[at] != ';' || depth > 0)) {
		if (s.data[at] == '(' && is_postgres(kind))
			depth++;
		else if (s.data[at] == ')' && depth > 0)
			depth--;
		at = skip_spaces(s, skip_token(s, at, kind), kind);
	}
	return at;
}

/* Return whether the statement starts with CREATE [OR REPLACE] FUNCTION or PROCEDURE. */
static bool is_routine(struct span s, enum sql_text_kind kind)
{
	return sql_text_accept(&s, kind, "create") &&
	       (!sql_text_accept(&s, kind, "or") || sql_text_accept(&s, kind, "replace")) &&
	       sql_text_accept(&s, kind, "function procedure");
}

/* Skip a routine body. Its END is at the start of a statement, unlike the END of a CASE. */
static size_t skip_body(struct span s, size_t at, enum sql_text_kind kind)
{
	for (;;) {
		if (accept_keyword(s, &at, kind, "end"))
			return at;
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
static size_t skip_routine(struct span sql, size_t at, enum sql_text_kind kind)
{
	size_t opening_parens = 0, closing_parens = 0;
	bool follows_begin = false;

	while (at < sql.len && sql.data[at] != ';') {
		size_t end = skip_token(sql, at, kind);
		struct span token = span_of(sql.data + at, end - at);

		if (follows_begin && sql_text_is_keyword(token, "atomic"))
			return skip_spaces(sql, skip_body(sql, end, kind), kind);
		if (sql_text_is_keyword(token, "("))
			opening_parens++;
		if (sql_text_is_keyword(token, ")"))
			closing_parens++;
		follows_begin =
			opening_parens == closing_parens && sql_text_is_keyword(token, "begin");
		at = skip_spaces(sql, end, kind);
	}
	return at;
}

/* Skip an SQLite trigger definition through its END. Skip nothing of any other statement. */
static size_t skip_trigger(struct span s, size_t start)
{
	const enum sql_text_kind kind = SQL_TEXT_SQLITE;
	size_t at = start;

	if (!accept_keyword(s, &at, kind, "create"))
		return start;
	(void)accept_keyword(s, &at, kind, "temp temporary"); /* both are optional */
	return accept_keyword(s, &at, kind, "trigger") ? skip_body(s, at, kind) : start;
}

/* If the next token is a keyword such as IF, advance *at past it and return it; else NULL. */
static const char *accept_control_word(struct span s, size_t *at)
{
	static const char *const words[] = { "if", "case", "loop", "while", "repeat", "for" };

	for (size_t i = 0; i < ARRAY_COUNT(words); i++)
		if (accept_keyword(s, at, SQL_TEXT_MARIADB, words[i]))
			return words[i];
	return NULL;
}

/* Return whether a statement can follow this token in a MariaDB compound statement. */
static bool precedes_statement(struct span token)
{
	return sql_text_accept(&token, SQL_TEXT_MARIADB,
			       "; : then else do loop repeat begin atomic");
}

/*
 * Skip a MariaDB control statement, such as IF ... END IF. Skip nothing of any other statement.
 *
 * Statements of the same kind nest, so their keyword is counted, but only at the start of a
 * statement. Elsewhere IF is a function, and CASE starts an expression that has its own END.
 */
static size_t skip_control_statement(struct span sql, size_t start)
{
	const enum sql_text_kind kind = SQL_TEXT_MARIADB;
	size_t at = start;
	size_t depth = 1; /* open statements that begin with the keyword */
	size_t case_expressions = 0; /* open CASE ... END expressions */
	const char *keyword = accept_control_word(sql, &at);
	/* Whether the next token starts a statement, as it does after LOOP or REPEAT. */
	bool starts_statement = keyword != NULL && precedes_statement(span_str(keyword));

	if (keyword == NULL)
		return start;
	while (depth > 0 && (at = skip_spaces(sql, at, kind)) < sql.len) {
		struct span token = span_of(sql.data + at, skip_token(sql, at, kind) - at);

		at += token.len;
		if (sql_text_is_keyword(token, ";"))
			case_expressions = 0; /* no expression continues past a semicolon */
		else if (sql_text_is_keyword(token, "case") && !starts_statement)
			case_expressions++;
		else if (sql_text_is_keyword(token, "end") && case_expressions > 0)
			case_expressions--;
		else if (sql_text_is_keyword(token, "end") &&
			 accept_keyword(sql, &at, kind, keyword))
			depth--; /* such as END IF */
		else if (sql_text_is_keyword(token, keyword) && starts_statement)
			depth++; /* a nested statement of the same kind */
		/*
		 * Decide whether the next token starts a statement. None starts inside a CASE
		 * expression. DO is ambiguous: in WHILE ... DO it precedes a statement, but a DO
		 * that itself starts a statement precedes an expression.
		 */
		starts_statement = case_expressions == 0 && precedes_statement(token) &&
				   !(starts_statement && sql_text_is_keyword(token, "do"));
	}
	return at;
}

/* Skip a MariaDB BEGIN NOT ATOMIC block through its END. Skip nothing of any other statement. */
static size_t skip_block(struct span sql, size_t start)
{
	const enum sql_text_kind kind = SQL_TEXT_MARIADB;
	size_t at = start, depth = 1;
	bool starts_statement = true; /* an END anywhere else belongs to a CASE expression */

	if (!accept_keyword(sql, &at, kind, "begin") || !accept_keyword(sql, &at, kind, "not") ||
	    !accept_keyword(sql, &at, kind, "atomic"))
		return start;
	while (depth > 0 && (at = skip_spaces(sql, at, kind)) < sql.len) {
		if (accept_keyword(sql, &at, kind, "begin")) {
			depth++;
			starts_statement = true;
		} else if (starts_statement && accept_keyword(sql, &at, kind, "end")) {
			/* END IF, END LOOP and the like close a control statement, not a block. */
			if (accept_control_word(sql, &at) == NULL)
				depth -= 1;
			starts_statement = false;
		} else {
			starts_statement = sql.data[at] == ';';
			at = skip_token(sql, at, kind);
		}
	}
	return at;
}

bool sql_text_next_statement(struct span *rest, enum sql_text_kind kind, struct span *statement_out)
{
	size_t start = 0, at = 0;

	/* Skip empty statements. */
	while ((at = skip_spaces(*rest, at, kind)) < rest->len && rest->data[at] == ';')
		start = ++at;
	if (at == rest->len)
		return false;
	/*
	 * If the statement has a body that contains semicolons, skip that first. For an ordinary
	 * statement, `at` does not move.
	 */
	if (kind == SQL_TEXT_SQLITE)
		at = skip_trigger(*rest, at);
	else if (kind == SQL_TEXT_MARIADB)
		at = skip_block(*rest, skip_control_statement(*rest, at));
	else if (is_routine(span_from(*rest, at), kind))
		at = skip_routine(*rest, at, kind);
	at = skip_to_semicolon(*rest, skip_spaces(*rest, at, kind), kind);
	*statement_out = span_of(rest->data + start, at - start);
	*rest = span_from(*rest, at);
	return true;
}

bool sql_text_ends_transaction(struct span statement)
{
	const enum sql_text_kind kind = SQL_TEXT_POSTGRES;

	if (sql_text_accept(&statement, kind, "prepare"))
		return sql_text_accept(&statement, kind, "transaction");
	if (!sql_text_accept(&statement, kind, "rollback"))
		return sql_text_accept(&statement, kind, "begin start commit end abort");
	(void)sql_text_accept(&statement, kind, "work transaction"); /* both are optional */
	return !sql_text_accept(&statement, kind, "to");
}

bool sql_text_has_ambiguous_string(struct span text)
{
	struct span escaped = text;
	struct sql_token token;

	if (span_find(text, '\\') == text.len)
		return false;
	/* Tokenize the text under both settings in step, until the two disagree about a token. */
	while (sql_text_next_token(&text, SQL_TEXT_POSTGRES, &token)) {
		bool is_closed = token.is_closed;

		if (!sql_text_next_token(&escaped, SQL_TEXT_POSTGRES_ESCAPES, &token) ||
		    escaped.len != text.len || token.is_closed != is_closed)
			return true;
	}
	return false;
}

bool sql_text_has_word(struct span text, const char *word)
{
	size_t size = strlen(word);

	for (size_t at = 0; at + size <= text.len; at++) {
		const char *p = text.data + at;

		/* Comparing the first letters, in lower case, avoids most calls of strncasecmp. */
		if ((p[0] | 0x20) != (word[0] | 0x20) || strncasecmp(p, word, size) != 0)
			continue;
		if (at != 0 && is_word(p[-1]))
			continue; /* the match starts inside a longer word */
		if (at + size == text.len || !is_word(p[size]))
			return true;
	}
	return false;
}
