/*
 * Splits an nginx configuration into directives and their words.
 *
 * Words are quoted or separated by whitespace, and comments extend to the end of the line.
 */
#include "core/ring/import/nginx_conf.h"

#include "base/banned.h"

static bool is_terminator(char c)
{
	return c == ';' || c == '{' || c == '}';
}

static void skip_space_and_comments(struct span *rest)
{
	size_t i = 0;

	while (i < rest->len && (rest->data[i] == '#' || (unsigned char)rest->data[i] <= ' '))
		i += rest->data[i] == '#' ? span_find(span_from(*rest, i), '\n') : 1;
	*rest = span_from(*rest, i);
}

/* Return true if the character at i ends an unquoted word. The brace in ${NAME} does not. */
static bool ends_word(struct span text, size_t i)
{
	char c = text.data[i];

	return (unsigned char)c <= ' ' || c == ';' || (c == '{' && text.data[i - 1] != '$');
}

/* Consume a word and return it without quotes. rest must not start with a space or terminator. */
static struct span cut_word(struct span *rest)
{
	struct span text = *rest;
	/* The number of quote characters on each side of the word, 0 or 1. */
	size_t quote_len = text.data[0] == '"' || text.data[0] == '\'', end = quote_len;

	while (end < text.len) {
		if (quote_len > 0 && text.data[end] == text.data[0])
			break; /* the closing quote */
		if (quote_len == 0 && ends_word(text, end))
			break;
		/* A backslash protects the next character. */
		end += text.data[end] == '\\' && end + 1 < text.len ? 2 : 1;
	}
	*rest = span_from(text, end + quote_len);
	return span_of(text.data + quote_len, end - quote_len);
}

bool nginx_cut_directive(struct span *text, struct nginx_directive *out)
{
	*out = (struct nginx_directive){ .count = 0 };
	for (skip_space_and_comments(text); text->len > 0; skip_space_and_comments(text)) {
		struct span word;

		if (is_terminator(text->data[0])) {
			out->end = text->data[0];
			*text = span_from(*text, 1);
			return true;
		}
		word = cut_word(text);
		if (out->count < LIMIT_NGINX_WORDS)
			out->words[out->count++] = word;
		else
			out->has_more_words = true;
	}
	return false;
}
