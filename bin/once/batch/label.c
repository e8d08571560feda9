/*
 * Labels the lines of an item's output, which arrives in pieces of any size.
 */
#include "bin/once/batch/label.h"

#include <stdint.h>

#include "base/num.h"
#include "codec/tsv.h"

#include "base/banned.h"

void label_init(struct line_label *label, const char *item)
{
	struct out field;

	*label = (struct line_label){ .field = BUF_INIT(SIZE_MAX / 2) };
	out_open(&field, -1);
	out_hold(&field, true);
	tsv_field(&field, span_str(item));
	out_char(&field, '\t');
	buf_add(&label->field, out_drain(&field));
	out_release(&field);
}

void label_release(struct line_label *label)
{
	buf_release(&label->field);
}

void label_add(struct line_label *label, struct span piece, struct buf *out)
{
	while (piece.len > 0) {
		const size_t size = num_min(span_find(piece, '\n') + 1, piece.len);

		if (!label->is_line_open)
			buf_add(out, buf_span(&label->field));
		buf_add(out, span_of(piece.data, size));
		label->is_line_open = piece.data[size - 1] != '\n';
		piece = span_from(piece, size);
	}
}

void label_end(struct line_label *label, struct buf *out)
{
	if (label->is_line_open)
		buf_add_char(out, '\n');
	label->is_line_open = false;
}
