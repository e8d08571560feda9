/*
 * Escapes and unescapes the fields of tab-separated records.
 *
 * The format is IANA's text/tab-separated-values, extended with the backslash escapes that
 * PostgreSQL's COPY and most other readers support.
 */
#include "codec/tsv.h"

#include <errno.h>
#include <string.h>

#include "base/banned.h"

static char escape_for(char c)
{
	switch (c) {
	case '\t':
		return 't';
	case '\n':
		return 'n';
	case '\r':
		return 'r';
	case '\\':
		return '\\';
	default:
		return '\0';
	}
}

void tsv_field(struct out *out, struct span field)
{
	size_t unwritten_from = 0;

	for (size_t i = 0; i < field.len; i++) {
		char letter = escape_for(field.data[i]);

		if (letter == '\0')
			continue; /* needs no escape */
		out_add(out, span_of(field.data + unwritten_from, i - unwritten_from));
		out_char(out, '\\');
		out_char(out, letter);
		unwritten_from = i + 1;
	}
	out_add(out, span_from(field, unwritten_from));
}

int tsv_parse(struct buf *b, struct span field)
{
	/* A backslash and letters[i] stand for bytes[i]. */
	static const char letters[] = "tnr\\", bytes[] = "\t\n\r\\";
	size_t at;

	while ((at = span_find(field, '\\')) < field.len) {
		const bool is_incomplete = at + 1 == field.len;
		const char *letter = NULL;

		if (!is_incomplete)
			letter = memchr(letters, field.data[at + 1], sizeof(letters) - 1);
		buf_add(b, span_of(field.data, at));
		if (letter == NULL)
			return -EBADMSG;
		buf_add_char(b, bytes[letter - letters]);
		field = span_from(field, at + 2);
	}
	buf_add(b, field);
	return 0;
}
