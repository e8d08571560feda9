/*
 * Single quotes preserve every byte except the quote itself (POSIX.1-2017, XCU 2.2.2).
 */
#include "base/shell_quote.h"

#include <string.h>

#include "base/banned.h"

static bool is_plain(char c)
{
	return (span_lower(c) >= 'a' && span_lower(c) <= 'z') || (c >= '0' && c <= '9') ||
	       (c != '\0' && strchr("%+,-./:=@_", c) != NULL);
}

void shell_quote(struct buf *out, struct span word)
{
	size_t plain = 0;

	while (plain < word.len && is_plain(word.data[plain]))
		plain++;
	if (plain == word.len && plain > 0) {
		buf_add(out, word);
		return;
	}
	buf_add_char(out, '\'');
	for (size_t i = 0; i < word.len; i++)
		buf_add(out,
			word.data[i] == '\'' ? SPAN_LITERAL("'\\''") : span_of(word.data + i, 1));
	buf_add_char(out, '\'');
}

void shell_quote_all(struct buf *out, char *const *words)
{
	for (size_t i = 0; words[i] != NULL; i++) {
		buf_add_str(out, i == 0 ? "" : " ");
		shell_quote(out, span_str(words[i]));
	}
}
