/*
 * Replaces the five special characters of XML with entity or character references.
 */
#include "codec/xml.h"

#include "base/utf8.h"

#include "base/banned.h"

void xml_add_text(struct buf *b, struct span text)
{
	size_t valid_end = 0; /* of the last valid character that has begun */

	for (size_t i = 0; i < text.len; i++) {
		unsigned char c = (unsigned char)text.data[i];
		bool is_control = c < 0x20 || c == 0x7f, is_invalid;

		if (c > 0x7f && i >= valid_end)
			valid_end = i + utf8_length(span_from(text, i));
		is_invalid = c > 0x7f && i >= valid_end;
		switch (c) {
		case '&':
			buf_add_str(b, "&amp;");
			break;
		case '<':
			buf_add_str(b, "&lt;");
			break;
		case '>':
			buf_add_str(b, "&gt;");
			break;
		case '"':
			buf_add_str(b, "&quot;");
			break;
		case '\'':
			buf_add_str(b, "&#39;");
			break;
		default:
			buf_add_char(b, is_control || is_invalid ? '?' : (char)c);
		}
	}
}

void xml_add_label(struct buf *b, struct span text, size_t bytes_max)
{
	bool is_cut = text.len > bytes_max;
	size_t size = is_cut ? bytes_max : text.len;

	/* Do not split a multibyte character. */
	while (is_cut && utf8_is_valid(text) && size > 0 &&
	       ((unsigned char)text.data[size] & 0xc0) == 0x80)
		size--;
	xml_add_text(b, span_of(text.data, size));
	if (is_cut)
		buf_add_str(b, "...");
}
