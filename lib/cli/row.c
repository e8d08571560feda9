/*
 * Writes the records that a tool outputs, each a list of named fields, as tab-separated values,
 * JSON objects or table rows.
 */
#include "cli/row.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/buf.h"
#include "base/limit.h"
#include "base/num.h"
#include "cli/table.h"
#include "codec/hex.h"
#include "codec/tsv.h"
#include "os/clock.h"

#include "base/banned.h"

enum {
	DECIMAL_ROOM = 320 /* the largest double has 309 digits before the point */
};

/* A process has one standard output, and only its main thread writes tables. */
static struct out *table_out;
static struct table table;

void row_tables_begin(struct out *terminal)
{
	table_out = terminal;
	table_init(&table, terminal);
}

void row_tables_end(void)
{
	if (table_out != NULL)
		table_finish(&table);
	table_out = NULL;
}

int row_flush(struct out *out)
{
	if (out == table_out)
		table_flush(&table);
	return out_flush(out);
}

void row_open(struct row *r, struct out *out, unsigned form)
{
	if (out != table_out || (form & (ROW_JSON | ROW_ZERO)))
		form &= ~(unsigned)ROW_TABLE;
	if (out == table_out && !(form & ROW_TABLE))
		table_flush(&table);
	*r = (struct row){ .out = out, .form = form, .is_first = true };
	if (form & ROW_JSON)
		json_open(&r->json, out);
}

static void start_field(struct row *r)
{
	if (!r->is_first)
		out_char(r->out, '\t');
	r->is_first = false;
}

/* Add a field that needs no escaping to a row that is not JSON. */
static void add_plain(struct row *r, const char *name, struct span text)
{
	if (r->form & ROW_TABLE) {
		table_add_cell(&table, name, text);
		return;
	}
	start_field(r);
	out_add(r->out, text);
}

void row_text(struct row *r, const char *name, struct span text)
{
	if (r->form & ROW_JSON) {
		json_text(&r->json, name, text);
	} else if (r->form & (ROW_TABLE | ROW_ZERO)) {
		add_plain(r, name, text);
	} else {
		start_field(r);
		tsv_field(r->out, text);
	}
}

/* Add a number that has the same text in every format. */
static void add_digits(struct row *r, const char *name, struct span digits)
{
	if (r->form & ROW_JSON) {
		json_raw(&r->json, name, digits);
		return;
	}
	add_plain(r, name, digits);
}

void row_number(struct row *r, const char *name, uint64_t number)
{
	char digits[NUM_TEXT_BYTES];

	add_digits(r, name, span_of(digits, num_put(number, digits)));
}

void row_integer(struct row *r, const char *name, int64_t number)
{
	char digits[NUM_TEXT_BYTES + 1];

	(void)snprintf(digits, sizeof(digits), "%" PRId64, number);
	add_digits(r, name, span_str(digits));
}

void row_decimal(struct row *r, const char *name, double number)
{
	char digits[DECIMAL_ROOM];

	(void)snprintf(digits, sizeof(digits), "%.3f", number);
	add_digits(r, name, span_str(digits));
}

void row_boolean(struct row *r, const char *name, bool value)
{
	add_digits(r, name, span_str(value ? "true" : "false"));
}

void row_time(struct row *r, const char *name, uint64_t seconds)
{
	char text[CLOCK_TEXT_BYTES];
	size_t length = strcspn(clock_text(seconds * 1000, text), ".");

	text[length] = 'Z'; /* replaces the milliseconds */
	row_optional(r, name, span_of(text, seconds == 0 ? 0 : length + 1));
}

void row_nothing(struct row *r, const char *name)
{
	if (r->form & ROW_JSON) {
		json_null(&r->json, name);
		return;
	}
	add_plain(r, name, SPAN_LITERAL("-"));
}

void row_optional(struct row *r, const char *name, struct span text)
{
	if (text.len > 0)
		row_text(r, name, text);
	else
		row_nothing(r, name);
}

void row_nonzero(struct row *r, const char *name, uint64_t number)
{
	if (number > 0)
		row_number(r, name, number);
	else
		row_nothing(r, name);
}

void row_id(struct row *r, const char *name, uint64_t id)
{
	char digits[NUM_TEXT_BYTES];

	row_text(r, name, span_of(digits, num_put(id, digits)));
}

void row_bytes(struct row *r, const char *name, struct span bytes)
{
	struct buf digits = BUF_INIT(2 * (size_t)LIMIT_REPLY_BYTES),
		   key = BUF_INIT(LIMIT_NAME_BYTES);
	char *room;

	if (!(r->form & ROW_HEX)) {
		row_text(r, name, bytes);
		return;
	}
	room = buf_room(&digits, 2 * bytes.len + 1);
	if (room != NULL) {
		hex_encode(bytes, room);
		buf_commit(&digits, 2 * bytes.len);
	}
	buf_addf(&key, "%s_hex", name);
	row_text(r, key.data, buf_span(&digits));
	buf_release(&digits);
	buf_release(&key);
}

void row_value(struct row *r, const char *name, struct span bytes)
{
	if (r->form & (ROW_JSON | ROW_HEX | ROW_TABLE))
		row_bytes(r, name, bytes);
	else
		out_add(r->out, bytes);
}

struct json_write *row_json(struct row *r)
{
	return &r->json;
}

void row_close(struct row *r)
{
	if (r->form & ROW_JSON)
		json_close(&r->json);
	else if (r->form & ROW_TABLE)
		table_end_row(&table);
	else
		out_char(r->out, r->form & ROW_ZERO ? '\0' : '\n');
}
