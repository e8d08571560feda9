/*
 * Formats records as a table with a header and aligned columns. Tools use it through cli/row.
 */
#ifndef CLI_TABLE_H
#define CLI_TABLE_H

#include <stddef.h>

#include "base/buf.h"
#include "base/span.h"
#include "os/out.h"

enum {
	TABLE_COLUMNS_MAX = 16,
	TABLE_PAGE_BYTES = 1 << 20 /* a longer table is written in pages, each with a header */
};

/* All members are private. The buffers contain cells that are each terminated by a tab. */
struct table {
	struct out *out;
	struct buf names, cells; /* the row being built */
	struct buf page; /* the header line, followed by one line for each complete row */
	size_t widths[TABLE_COLUMNS_MAX];
};

/* Initialize an empty table. out must stay valid until table_finish. */
void table_init(struct table *t, struct out *out);

/*
 * Add a cell in the column `name` to the current row, which can have up to TABLE_COLUMNS_MAX cells.
 * Control characters are escaped; empty text is shown as "-".
 */
void table_add_cell(struct table *t, const char *name, struct span text);

/* Complete the current row. If its field names differ from the last row's, start a new table. */
void table_end_row(struct table *t);

/* Write the complete rows, if there are any, below a header of their field names in upper case. */
void table_flush(struct table *t);

/* Flush the table and free its memory. */
void table_finish(struct table *t);

#endif
