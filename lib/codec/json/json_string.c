/*
 * Strings of JSON as Go's encoder writes them, so that answers are those of etcd byte for byte.
 */
#include "codec/json/json_string.h"

#include <stdbool.h>
#include <stdio.h>

#include "base/utf8.h"

#include "base/banned.h"

/* A character as it stands in a string, or NULL where it stands for itself. */
static const char *escaped(unsigned char c, char text[static 8])
{
	switch (c) {
	case '"':
		return "\\\"";
	case '\\':
		return "\\\\";
	case '\n':
		return "\\n";
	case '\r':
		return "\\r";
	case '\t':
		return "\\t";
	default:
		if (c >= 0x20 && c != '<' && c != '>' && c != '&')
			return NULL;
		(void)snprintf(text, 8, "\\u%04x", c);
		return text;
	}
}

void json_string_write(struct buf *out, struct span text)
{
	bool is_utf8 = utf8_is_valid(text);
	size_t plain = 0;

	buf_add_char(out, '"');
	for (size_t i = 0; i < text.len; i++) {
		unsigned char c = (unsigned char)text.data[i];
		char room[8];
		const char *other = !is_utf8 && c >= 0x80 ? "\xef\xbf\xbd" : escaped(c, room);

		if (other == NULL)
			continue;
		buf_add(out, span_of(text.data + plain, i - plain));
		buf_add_str(out, other);
		plain = i + 1;
	}
	buf_add(out, span_from(text, plain));
	buf_add_char(out, '"');
}
