/*
 * A tokenizer for nginx configurations. Words are quoted or separated by whitespace, and comments
 * extend to the end of the line.
 */
#include "core/ring/import/nginx_conf.h"

#include "base/banned.h"

/* Consume the next token: a quoted string without its quotes, one of ; { }, or a plain word. */
static bool nginx_word(struct span *rest, struct span *word)
{
	bool in_variable = false; /* inside ${NAME} */
	size_t i = 0;
	char c;

	while (i < rest->len && (rest->data[i] == '#' || (unsigned char)rest->data[i] <= ' '))
		i += rest->data[i] == '#' ? span_find(span_from(*rest, i), '\n') : 1;
	*rest = span_from(*rest, i);
	if (rest->len == 0)
		return false;
	c = rest->data[0];
	if (c == '"' || c == '\'') {
		size_t end = span_find(span_from(*rest, 1), c);

		*word = span_of(rest->data + 1, end);
		*rest = span_from(*rest, end + 2);
		return true;
	}
	for (i = 0; i < rest->len && (unsigned char)rest->data[i] > ' '; i++) {
		c = rest->data[i];
		if (c == '{' && i > 0 && rest->data[i - 1] == '$')
			in_variable = true;
		else if (c == '}' && in_variable)
			in_variable = false;
		else if (c == ';' || c == '{' || c == '}')
			break;
	}
	*word = span_of(rest->data, i > 0 ? i : 1);
	*rest = span_from(*rest, word->len);
	return true;
}

bool nginx_cut_directive(struct span *text, struct nginx_directive *out)
{
	struct span word;

	*out = (struct nginx_directive){ .count = 0 };
	while (nginx_word(text, &word)) {
		out->end = word.len == 1 ? word.data[0] : '\0';
		if (out->end == ';' || out->end == '{' || out->end == '}')
			return true;
		if (out->count < LIMIT_NGINX_WORDS)
			out->words[out->count++] = word;
		else
			out->has_more_words = true;
	}
	return false;
}
