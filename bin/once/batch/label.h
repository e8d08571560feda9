/*
 * Puts an item and a tab before each line of that item's output, for --label. The item is escaped
 * as a field of TSV, so it is always one column.
 */
#ifndef ONCE_BATCH_LABEL_H
#define ONCE_BATCH_LABEL_H

#include "base/buf.h"

/* The state of one stream. Its members are private. */
struct line_label {
	struct buf field; /* with its tab */
	bool is_line_open;
};

void label_init(struct line_label *label, const char *item);
void label_release(struct line_label *label);

/* Append the next piece of the stream to out, with the label at the start of each line. */
void label_add(struct line_label *label, struct span piece, struct buf *out);

/* End an incomplete last line, so that the next item's label starts its own line. */
void label_end(struct line_label *label, struct buf *out);

#endif
