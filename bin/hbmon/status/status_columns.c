/*
 * Formats the cells of the terminal table of `hbmon status` and `hbmon top`.
 */
#include "bin/hbmon/status/status_columns.h"

#include <stdlib.h>

#include "base/limit.h"
#include "base/mem.h"
#include "base/num.h"
#include "bin/hbmon/notify/wording.h"

#include "base/banned.h"

enum {
	FRACTION_BELOW_MS = 10000 /* a shorter duration is shown with decimals */
};

const char *const status_column_names[STATUS_COLUMNS] = {
	"name", "type",         "group", "zone",     "health",
	"for",  "last_success", "took",  "next_due", "details",
};

void status_columns_add_duration(struct buf *out, uint64_t duration_ms)
{
	if (duration_ms > 0 && duration_ms < FRACTION_BELOW_MS)
		buf_addf(out, "%.2fs", (double)duration_ms / 1000);
	else
		wording_add_duration(out, 0, duration_ms);
}

static bool has_value(const struct status_line *line, enum status_field field, const char *value)
{
	return span_equal(line->field[field], span_str(value));
}

/* Append a timestamp as "in 3m 4s" or "3m 4s ago", unless it is empty. */
static void add_relative_time(struct buf *out, struct span timestamp, uint64_t now_ms)
{
	const uint64_t time_ms = status_time_ms(timestamp);

	if (time_ms == 0)
		return;
	buf_add_str(out, time_ms > now_ms ? "in " : "");
	wording_add_duration(out, num_min(time_ms, now_ms), num_max(time_ms, now_ms));
	buf_add_str(out, time_ms > now_ms ? "" : " ago");
}

static void add_phrase(struct buf *out, struct span phrase)
{
	if (out->size > 0 && phrase.len > 0)
		buf_add_str(out, "; ");
	buf_add(out, phrase);
}

/* Append what the other columns do not say about a subject. */
static void add_details(struct buf *out, const struct status_row *row,
			const struct status_line *line, uint64_t now_ms)
{
	const bool is_failing =
		has_value(line, STATUS_STATE, "down") || has_value(line, STATUS_STATE, "suspect");
	uint64_t running;

	if (num_parse(line->detail[STATUS_RUNNING], 1, UINT64_MAX, &running) == 0) {
		buf_add_str(out, "running for ");
		wording_add_duration(out, status_time_ms(line->detail[STATUS_LAST_START]), now_ms);
	} else if (row->urgency == URGENCY_PENDING) {
		buf_add_str(out, "has not run yet");
	}
	/* These healths do not show the state. */
	if (row->health == HEALTH_MAINTENANCE || row->health == HEALTH_ACKNOWLEDGED)
		add_phrase(out, line->field[STATUS_STATE]);
	/* A line may lack a reason, as a stale one does. */
	if (line->detail[STATUS_REASON].len == 0 && is_failing)
		add_phrase(out, line->field[STATUS_CAUSE]);
	add_phrase(out, line->detail[STATUS_REASON]);
	if (has_value(line, STATUS_CONDITION, "flapping") && row->health != HEALTH_DEGRADED)
		add_phrase(out, SPAN_LITERAL("flapping"));
	if (line->is_stale)
		add_phrase(out, SPAN_LITERAL("unconfirmed since the monitor started"));
}

void status_rows_add(struct status_rows *rows, const struct status_line *line, uint64_t now_ms)
{
	const uint64_t since_ms = status_time_ms(line->field[STATUS_SINCE]);
	const bool is_warning = has_value(line, STATUS_SEVERITY, severity_names[SEVERITY_WARNING]);
	struct status_row row = { .health = health_parse(line->field[STATUS_HEALTH]) };
	const bool is_flapping =
		row.health == HEALTH_DEGRADED && has_value(line, STATUS_CONDITION, "flapping");
	struct buf cells[STATUS_COLUMNS];
	uint64_t duration_ms;

	row.urgency = status_urgency(row.health, is_warning ? SEVERITY_WARNING : SEVERITY_CRITICAL,
				     event_cause_parse(line->field[STATUS_CAUSE]));
	for (size_t i = 0; i < STATUS_COLUMNS; i++)
		buf_init(&cells[i], LIMIT_BLOCK_BYTES);
	buf_add(&cells[COLUMN_NAME], line->field[STATUS_NAME]);
	buf_add(&cells[COLUMN_TYPE], line->field[STATUS_TYPE]);
	buf_add(&cells[COLUMN_GROUP], line->field[STATUS_GROUP]);
	buf_add(&cells[COLUMN_ZONE], line->field[STATUS_ZONE]);
	buf_add_str(&cells[COLUMN_HEALTH], is_flapping ? "flapping" : health_names[row.health]);
	/* The line says when the state began, but not when these conditions did. */
	if (since_ms != 0 && row.health != HEALTH_DEGRADED && row.health != HEALTH_MAINTENANCE)
		wording_add_duration(&cells[COLUMN_FOR], since_ms, now_ms);
	add_relative_time(&cells[COLUMN_LAST_SUCCESS], line->detail[STATUS_LAST_SUCCESS], now_ms);
	if (line->detail[STATUS_RUNNING].len > 0 && line->detail[STATUS_LAST_SUCCESS].len == 0)
		buf_add_str(&cells[COLUMN_LAST_SUCCESS], "never"); /* only a job has that detail */
	if (num_parse(line->detail[STATUS_DURATION_MS], 0, UINT64_MAX, &duration_ms) == 0)
		status_columns_add_duration(&cells[COLUMN_TOOK], duration_ms);
	add_relative_time(&cells[COLUMN_NEXT_DUE], line->detail[STATUS_NEXT_DUE], now_ms);
	add_details(&cells[COLUMN_DETAILS], &row, line, now_ms);
	for (size_t i = 0; i < STATUS_COLUMNS; i++) {
		rows->is_used[i] |= cells[i].size > 0;
		row.cells[i] = mem_copy(cells[i].size > 0 ? cells[i].data : "", cells[i].size);
		buf_release(&cells[i]);
	}
	rows->items = mem_room(rows->items, rows->count, &rows->cap, sizeof(row));
	rows->items[rows->count++] = row;
}

static int compare_rows(const void *a, const void *b)
{
	const struct status_row *left = a, *right = b;

	if (left->urgency != right->urgency)
		return (int)left->urgency - (int)right->urgency;
	return status_compare_names(left->cells[COLUMN_NAME], right->cells[COLUMN_NAME]);
}

void status_rows_sort(struct status_rows *rows)
{
	if (rows->count > 0)
		qsort(rows->items, rows->count, sizeof(rows->items[0]), compare_rows);
}

void status_rows_release(struct status_rows *rows)
{
	for (size_t i = 0; i < rows->count; i++)
		for (size_t k = 0; k < STATUS_COLUMNS; k++)
			mem_free(rows->items[i].cells[k]);
	mem_free(rows->items);
}
