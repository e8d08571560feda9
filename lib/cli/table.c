/*
 * Prints rows in aligned columns.
 *
 * Rows are buffered until the width of each column is known. Widths are counted in code points.
 */
#include "cli/table.h"

#include <ctype.h>
#include <stdint.h>
#include <string.h>

#include "base/assert.h"
#include "base/printable.h"

#include "base/banned.h"

enum {
	COLUMN_GAP = 2,
	ESCAPE_CHUNK_BYTES = 256,
	BUFFER_BYTES_MAX = 1 << 30 /* far more than a page and the largest record */
};

void table_init(struct table *t, struct out *out)
{
	*t = (struct table){ .out = out,
			     .names = BUF_INIT(BUFFER_BYTES_MAX),
			     .cells = BUF_INIT(BUFFER_BYTES_MAX),
			     .page = BUF_INIT(BUFFER_BYTES_MAX) };
}

void table_add_cell(struct table *t, const char *name, struct span text)
{
	char chunk[ESCAPE_CHUNK_BYTES];

	/* The headings, in upper case, and the cells are collected as two tab-separated lines. */
	for (; *name != '\0'; name++)
		buf_add_char(&t->names, (char)toupper((unsigned char)*name));
	buf_add_char(&t->names, '\t');
	if (text.len == 0)
		buf_add_char(&t->cells, '-');
	while (text.len > 0) {
		size_t size = printable_copy(chunk, sizeof(chunk), &text, /* keeps_lines */ false);

		buf_add(&t->cells, span_of(chunk, size));
	}
	buf_add_char(&t->cells, '\t');
}

static size_t cell_width(struct span cell)
{
	size_t width = 0;

	for (size_t i = 0; i < cell.len; i++)
		width += ((uint8_t)cell.data[i] & 0xc0) != 0x80; /* not a UTF-8 continuation byte */
	return width;
}

static void add_line(struct table *t, struct span line)
{
	struct span cell;

	buf_add(&t->page, line);
	buf_add_char(&t->page, '\n');
	for (size_t i = 0; line.len > 0 && span_cut(&line, '\t', &cell); i++) {
		size_t width = cell_width(cell);

		assert(i < TABLE_COLUMNS_MAX);
		if (width > t->widths[i])
			t->widths[i] = width;
	}
}

void table_end_row(struct table *t)
{
	struct span header = buf_span(&t->page);

	header.len = span_find(header, '\n');
	if (t->page.size >= TABLE_PAGE_BYTES || !span_equal(header, buf_span(&t->names))) {
		table_flush(t);
		add_line(t, buf_span(&t->names));
	}
	add_line(t, buf_span(&t->cells));
	buf_reset(&t->names);
	buf_reset(&t->cells);
}

static void write_line(struct table *t, struct span line)
{
	struct span cell;

	for (size_t i = 0; line.len > 0 && span_cut(&line, '\t', &cell); i++) {
		size_t padding = line.len == 0 ? 0 : t->widths[i] - cell_width(cell) + COLUMN_GAP;

		out_add(t->out, cell);
		for (; padding > 0; padding--)
			out_char(t->out, ' ');
	}
	out_char(t->out, '\n');
}

void table_flush(struct table *t)
{
	struct span rest = buf_span(&t->page), line;

	while (rest.len > 0 && span_cut(&rest, '\n', &line))
		write_line(t, line);
	buf_reset(&t->page);
	memset(t->widths, 0, sizeof(t->widths));
}

void table_finish(struct table *t)
{
	table_flush(t);
	buf_release(&t->names);
	buf_release(&t->cells);
	buf_release(&t->page);
}
