/*
 * Expands templates into SQL. Branch IDs contain no quotes or backslashes, so they need no
 * escaping.
 */
#include "coordinator/participant/sql/dialect.h"

#include <string.h>

#include "codec/hash/xxh.h"
#include "codec/hex.h"

#include "base/banned.h"

enum {
	HASH_DIGITS = 16
};

static void write_quoted(struct span text, struct buf *out)
{
	buf_add_char(out, '\'');
	buf_add(out, text);
	buf_add_char(out, '\'');
}

static void write_name(const struct dialect *d, struct span id, struct buf *out)
{
	struct span first = id;

	if (d->part_bytes > 0 && id.len > d->part_bytes)
		first.len = d->part_bytes;
	write_quoted(first, out);
	if (first.len < id.len) {
		buf_add_char(out, ',');
		write_quoted(span_from(id, first.len), out);
	}
}

/* Write the session tag. If the ID is too long, its end is replaced with a hash. */
static void write_tag(struct span id, struct buf *out)
{
	char tag[DIALECT_TAG_BYTES];
	uint64_t hash;

	if (id.len > sizeof(tag)) {
		hash = xxh3(id, 0);
		memcpy(tag, id.data, sizeof(tag) - HASH_DIGITS);
		hex_encode(span_of(&hash, sizeof(hash)), tag + sizeof(tag) - HASH_DIGITS);
		id = span_of(tag, sizeof(tag));
	}
	write_quoted(id, out);
}

void dialect_write(const struct dialect *d, const char *template,
		   const struct dialect_values *values, struct buf *out)
{
	for (; *template != '\0'; template ++) {
		if (*template == '%')
			write_name(d, span_str(values->id), out);
		else if (*template == '#')
			write_tag(span_str(values->id), out);
		else if (*template == '$')
			buf_add_str(out, values->changes);
		else
			buf_add_char(out, *template);
	}
}
