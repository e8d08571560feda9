/*
 * Prints a result row of an SQL statement as TSV or JSON.
 *
 * The usual row printer, cli/row, is not used, because it would write SQL NULL as "-", which is
 * also a valid text value. TSV output has \N for NULL instead. That is unambiguous, because a
 * backslash in a text value is doubled.
 */
#include "bin/tpc-coord/participant/result_row.h"

#include "base/mem.h"
#include "base/utf8.h"
#include "codec/json/json_write.h"
#include "codec/tsv.h"

#include "base/banned.h"

static void write_tsv(const struct participant_report *row, struct out *out)
{
	for (size_t i = 0; i < row->column_count; i++) {
		if (i > 0)
			out_char(out, '\t');
		if (row->columns[i].is_null)
			out_add(out, SPAN_LITERAL("\\N"));
		else
			tsv_field(out, row->columns[i].value);
	}
	out_char(out, '\n');
}

/* Return a column's name as a JSON key, which must be valid UTF-8. The caller frees it. */
static char *key_of(struct span name)
{
	char *key = mem_copy(name.data, name.len);

	if (utf8_is_valid(name))
		return key;
	for (size_t i = 0; i < name.len; i++)
		if ((key[i] & 0x80) != 0)
			key[i] = '?';
	return key;
}

static void write_json(const struct participant_report *row, struct out *out)
{
	struct json_write json;

	json_open(&json, out);
	for (size_t i = 0; i < row->column_count; i++) {
		char *key = key_of(row->columns[i].name);

		if (row->columns[i].is_null)
			json_null(&json, key);
		else
			json_text(&json, key, row->columns[i].value);
		mem_free(key);
	}
	json_close(&json);
}

void result_row_write(const struct participant_report *row, bool is_json, struct out *out)
{
	if (is_json)
		write_json(row, out);
	else
		write_tsv(row, out);
}
