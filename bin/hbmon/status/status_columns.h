/*
 * Turns a monitor's status lines into the table that `hbmon status` and `hbmon top` show on a
 * terminal, with words and readable times.
 */
#ifndef HBMON_STATUS_STATUS_COLUMNS_H
#define HBMON_STATUS_STATUS_COLUMNS_H

#include "base/buf.h"
#include "bin/hbmon/control/status_line.h"
#include "bin/hbmon/status/status_order.h"

enum status_column {
	COLUMN_NAME,
	COLUMN_TYPE,
	COLUMN_GROUP,
	COLUMN_ZONE,
	COLUMN_HEALTH,
	COLUMN_FOR,
	COLUMN_LAST_SUCCESS,
	COLUMN_TOOK,
	COLUMN_NEXT_DUE,
	COLUMN_DETAILS,
	STATUS_COLUMNS
};

/* The name of each column, in lower case. */
extern const char *const status_column_names[STATUS_COLUMNS];

struct status_row {
	enum health health;
	enum urgency urgency;
	char *cells[STATUS_COLUMNS]; /* "" if there is no value; not escaped */
};

/* A table. A zeroed struct is empty. */
struct status_rows {
	struct status_row *items;
	size_t count;
	bool is_used[STATUS_COLUMNS]; /* some row has a value in this column */
	size_t cap; /* private */
};

/* Add the row for a line, with times that are relative to the Unix time now_ms. */
void status_rows_add(struct status_rows *rows, const struct status_line *line, uint64_t now_ms);

/* Put the most urgent rows first, and sort equally urgent ones by name. */
void status_rows_sort(struct status_rows *rows);

void status_rows_release(struct status_rows *rows);

/* Append a duration, such as "0.25s" or "3m 4s". */
void status_columns_add_duration(struct buf *out, uint64_t duration_ms);

#endif
