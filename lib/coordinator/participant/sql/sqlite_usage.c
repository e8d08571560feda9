/*
 * Each statement is reduced to its shape, a string with one character for each operand or operator.
 * The neighbors of a parameter in the shape determine its usage.
 */
#include "coordinator/participant/sql/sqlite_usage.h"

#include <ctype.h>
#include <sqlite3.h>
#include <string.h>

#include "base/mem.h"

#include "base/banned.h"

enum {
	PARAMETER = 'p',
	NUMBER = 'n',
	NAME = 'w', /* an identifier or a string */
	ARITHMETIC = '+',
	ORDERING = '<', /* includes BETWEEN */
	BETWEEN_AND = '&',
	EQUALITY = '=',
	OTHER = ',',
	MARGIN = 8 /* zero bytes around a shape, so that neighbors need no bounds checks */
};

static const struct {
	const char *text;
	char class;
} operators[] = {
	{ "->>", OTHER },     { "->", OTHER },     { "||", OTHER },     { "<<", ARITHMETIC },
	{ ">>", ARITHMETIC }, { "<>", EQUALITY },  { "!=", EQUALITY },  { "==", EQUALITY },
	{ "<=", ORDERING },   { ">=", ORDERING },  { "<", ORDERING },   { ">", ORDERING },
	{ "=", EQUALITY },    { "+", ARITHMETIC }, { "-", ARITHMETIC }, { "*", ARITHMETIC },
	{ "/", ARITHMETIC },  { "%", ARITHMETIC }, { "&", ARITHMETIC }, { "|", ARITHMETIC },
	{ "~", ARITHMETIC },  { "(", '(' },        { ")", ')' },
};

/* Classify the operator that starts with this symbol, and remove its remainder from *rest. */
static char read_operator(struct span symbol, struct span *rest)
{
	struct span text = span_of(symbol.data, symbol.len + rest->len);

	for (size_t i = 0; i < sizeof(operators) / sizeof(operators[0]); i++) {
		if (span_starts(text, span_str(operators[i].text))) {
			*rest = span_from(text, strlen(operators[i].text));
			return operators[i].class;
		}
	}
	return OTHER;
}

static char classify_word(struct span word, bool *is_in_between)
{
	if (isdigit((unsigned char)word.data[0]))
		return NUMBER;
	if (sql_text_is_keyword(word, *is_in_between ? "and" : "between")) {
		*is_in_between = !*is_in_between;
		return *is_in_between ? ORDERING : BETWEEN_AND;
	}
	if (sql_text_is_keyword(word, "is") || sql_text_is_keyword(word, "in"))
		return EQUALITY;
	return sqlite3_keyword_check(word.data, (int)word.len) ? OTHER : NAME;
}

/* Remove the next token from *rest if it is a word or is quoted, and no whitespace precedes it. */
static bool read_attached(struct span *rest, struct sql_token *token)
{
	struct span ahead = *rest;

	if (!sql_text_next_token(&ahead, SQL_TEXT_SQLITE, token) ||
	    token->type == SQL_TOKEN_SYMBOL || token->text.data != rest->data)
		return false;
	*rest = ahead;
	return true;
}

/* Write the shape of a statement. It omits NOT, and parentheses that only enclose one operand. */
static void write_shape(struct span rest, char *end)
{
	struct sql_token token;
	bool is_in_between = false;

	while (sql_text_next_token(&rest, SQL_TEXT_SQLITE, &token)) {
		char first = token.text.data[0];

		if (token.type == SQL_TOKEN_WORD) {
			if (!sql_text_is_keyword(token.text, "not"))
				*end++ = classify_word(token.text, &is_in_between);
		} else if (token.type != SQL_TOKEN_SYMBOL) {
			*end++ = NAME;
		} else if (first == ':' && read_attached(&rest, &token)) {
			*end++ = PARAMETER;
		} else if (first == '.') {
			/* A fraction or a qualified name continues the previous operand. */
			if (end[-1] == NUMBER || end[-1] == NAME)
				(void)read_attached(&rest, &token); /* "5." has no fraction */
		} else if (first == ')' && end[-2] == '(' && end[-3] != NAME) {
			end[-2] = end[-1];
			*--end = '\0';
		} else {
			*end++ = read_operator(token.text, &rest);
		}
	}
}

static bool is_comparison(char class)
{
	return class == ORDERING || class == BETWEEN_AND || class == EQUALITY;
}

/* Record what follows from one side of a parameter. `step` is -1 for the left, 1 for the right. */
static void examine_side(struct sqlite_usage *usage, struct span name, const char *at, int step)
{
	if (at[step] == ARITHMETIC)
		tree_add(&usage->numeric, name);
	/* BETWEEN has two other operands. */
	for (int i = 0; i < 2 && is_comparison(at[step]); i++) {
		bool is_ordering = at[step] == ORDERING;

		at += step + step;
		if (*at == NUMBER || *at == ARITHMETIC || at[step] == ARITHMETIC ||
		    (*at == '(' && at[1] == NUMBER))
			tree_add(&usage->numeric, name);
		else if (is_ordering &&
			 (*at == PARAMETER || *at == '(' || *at == ')' || at[1] == '('))
			tree_add(&usage->ambiguous, name);
	}
}

static void examine_statement(struct sqlite_usage *usage, struct span rest)
{
	char *shape = mem_zalloc(MARGIN + rest.len + MARGIN, 1);
	const char *at = shape + MARGIN;
	struct sql_token token;

	write_shape(rest, shape + MARGIN);
	while (sql_text_next_token(&rest, SQL_TEXT_SQLITE, &token)) {
		if (token.text.data[0] != ':' || !read_attached(&rest, &token))
			continue;
		while (*at != PARAMETER)
			at++;
		examine_side(usage, token.text, at, -1);
		examine_side(usage, token.text, at, 1);
		at++;
	}
	mem_free(shape);
}

void sqlite_usage_init(struct sqlite_usage *usage, const struct sql_scan *scan)
{
	struct sql_scan ahead = *scan;
	struct sql_statement statement;
	struct err ignored; /* the work fails when it reaches the error */

	tree_init(&usage->numeric);
	tree_init(&usage->ambiguous);
	while (!scan->is_verbatim && sql_scan_next(&ahead, &statement, &ignored) > 0)
		examine_statement(usage, statement.text);
}

void sqlite_usage_release(struct sqlite_usage *usage)
{
	tree_release(&usage->numeric);
	tree_release(&usage->ambiguous);
}
