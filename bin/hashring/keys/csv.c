/*
 * Finds the quoted fields of CSV records (RFC 4180), without copying or changing the records.
 */
#include "bin/hashring/keys/csv.h"

#include <errno.h>

#include "base/mem.h"

#include "base/banned.h"

static bool is_quoted(struct span field)
{
	return field.len > 0 && field.data[0] == '"';
}

/*
 * Advance *text, which starts inside quotes, past the closing quote. Return false if it has none.
 */
static bool skip_quoted(struct span *text)
{
	struct span before;

	while (span_cut(text, '"', &before) && text->data != NULL) {
		if (!is_quoted(*text))
			return true;
		*text = span_from(*text, 1); /* the second half of a doubled quote */
	}
	return false;
}

static bool is_at_field_end(struct span rest, char separator)
{
	return rest.len == 0 || rest.data[0] == separator;
}

bool csv_has_quotes(const struct span *records, size_t count)
{
	const struct span *last = &records[count - 1];
	struct span all = span_of(records->data, (size_t)(last->data - records->data) + last->len);

	return span_find(all, '"') < all.len;
}

enum csv_line_end csv_scan_line(struct span line, char separator, bool is_open)
{
	struct span field;

	if (is_open) {
		if (!skip_quoted(&line))
			return CSV_OPEN;
		if (!is_at_field_end(line, separator))
			return CSV_STRAY;
	}
	do {
		if (!is_quoted(line))
			continue;
		line = span_from(line, 1);
		if (!skip_quoted(&line))
			return CSV_OPEN;
	} while (span_cut(&line, separator, &field));
	return CSV_COMPLETE;
}

int csv_cut(struct span *rest, char separator, struct span *field_out)
{
	struct span after, nothing;

	if (!is_quoted(*rest))
		return span_cut(rest, separator, field_out) ? 1 : 0;
	after = span_from(*rest, 1);
	if (!skip_quoted(&after) || !is_at_field_end(after, separator))
		return -EBADMSG;
	*field_out = span_of(rest->data, rest->len - after.len);
	*rest = after;
	(void)span_cut(rest, separator, &nothing); /* drops the separator, if there is one */
	return 1;
}

struct span csv_text(struct span field, char **storage)
{
	size_t len = 0;

	if (!is_quoted(field))
		return field;
	field = span_of(field.data + 1, field.len - 2);
	if (span_find(field, '"') == field.len)
		return field;
	mem_free(*storage);
	*storage = mem_alloc(field.len);
	for (size_t i = 0; i < field.len; i += field.data[i] == '"' ? 2 : 1)
		(*storage)[len++] = field.data[i];
	return span_of(*storage, len);
}
