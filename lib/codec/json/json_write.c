/*
 * Writes JSON (RFC 8259) directly to the output. Flat objects need neither a tree nor a library.
 */
#include "codec/json/json_write.h"

#include "base/num.h"
#include "base/utf8.h"
#include "codec/hex.h"
#include "codec/json/json_string.h"

#include "base/banned.h"

void json_open(struct json_write *j, struct out *out)
{
	*j = (struct json_write){ .out = out, .needs_comma = false };
	out_char(out, '{');
}

void json_close(struct json_write *j)
{
	out_add(j->out, SPAN_LITERAL("}\n"));
}

static void add_escaped(struct out *out, struct span text)
{
	size_t plain = 0;

	for (size_t i = 0; i < text.len; i++) {
		char scratch[JSON_ESCAPE_BYTES];
		const char *escape = json_string_escape((unsigned char)text.data[i], scratch);

		if (escape == NULL)
			continue;
		out_add(out, span_of(text.data + plain, i - plain));
		out_add(out, span_str(escape));
		plain = i + 1;
	}
	out_add(out, span_from(text, plain));
}

static void add_key(struct json_write *j, const char *key, const char *suffix)
{
	if (j->needs_comma)
		out_char(j->out, ',');
	j->needs_comma = true;
	out_char(j->out, '"');
	add_escaped(j->out, span_str(key));
	out_add(j->out, span_str(suffix));
	out_add(j->out, SPAN_LITERAL("\":"));
}

void json_text(struct json_write *j, const char *key, struct span text)
{
	bool is_utf8 = utf8_is_valid(text);

	add_key(j, key, is_utf8 ? "" : "_hex");
	out_char(j->out, '"');
	if (is_utf8)
		add_escaped(j->out, text);
	for (size_t i = 0; !is_utf8 && i < text.len; i++) {
		char digits[2];

		hex_encode(span_of(text.data + i, 1), digits);
		out_add(j->out, span_of(digits, sizeof(digits)));
	}
	out_char(j->out, '"');
}

void json_raw(struct json_write *j, const char *key, struct span value)
{
	add_key(j, key, "");
	out_add(j->out, value);
}

void json_number(struct json_write *j, const char *key, uint64_t number)
{
	char digits[NUM_TEXT_BYTES];

	json_raw(j, key, span_of(digits, num_put(number, digits)));
}

void json_null(struct json_write *j, const char *key)
{
	json_raw(j, key, SPAN_LITERAL("null"));
}
