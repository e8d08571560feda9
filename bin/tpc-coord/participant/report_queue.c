/*
 * Serializes the reports of participants (result rows, warnings and failures) into a buffer, and
 * later decodes them and passes each to a callback.
 *
 * The buffer holds the reports one after another. A C string is stored with its NUL, so that the
 * decoded report can point into the buffer; a NULL string is stored as no bytes.
 */
#include "bin/tpc-coord/participant/report_queue.h"

#include <string.h>

#include "base/mem.h"
#include "codec/wire_buf.h"

#include "base/banned.h"

static void put_string(struct wire_writer *w, const char *text)
{
	wire_put_bytes(w, text == NULL ? span_str("") : span_of(text, strlen(text) + 1));
}

static const char *read_string(struct wire *w)
{
	struct span text = wire_bytes(w, UINT32_MAX);

	if (text.len > 0 && span_find(text, '\0') != text.len - 1)
		wire_fail(w);
	return text.len == 0 ? NULL : text.data;
}

static void put_report(struct wire_writer *w, const char *name, const struct participant_report *r)
{
	put_string(w, name);
	wire_put_u8(w, (uint8_t)r->kind);
	wire_put_u64(w, r->line);
	put_string(w, r->message);
	put_string(w, r->sqlstate);
	put_string(w, r->detail);
	put_string(w, r->hint);
	wire_put_bool(w, r->is_retryable);
	wire_put_u16(w, (uint16_t)r->column_count); /* no database allows more */
	for (size_t i = 0; i < r->column_count; i++) {
		wire_put_bytes(w, r->columns[i].name);
		wire_put_bool(w, r->columns[i].is_null);
		wire_put_bytes(w, r->columns[i].value);
	}
}

bool report_queue_add(struct buf *queue, const char *name, const struct participant_report *report)
{
	struct buf record = BUF_INIT(buf_left(queue));
	struct wire_writer w = wire_buf(&record);
	bool is_added;

	put_report(&w, name, report);
	is_added = wire_end(&w) == 0;
	if (is_added)
		buf_add(queue, buf_span(&record));
	buf_release(&record);
	return is_added;
}

/* Decode the next report and pass it to on_report. If it is malformed, mark w as failed. */
static void deliver_next(struct wire *w, report_queue_fn *on_report, void *arg)
{
	const char *name = read_string(w);
	uint8_t kind = wire_u8(w);
	struct participant_report r = { .kind = (enum participant_report_kind)kind,
					.line = wire_u64(w) };
	struct participant_column *columns;
	bool is_known_kind, needs_message;

	r.message = read_string(w);
	r.sqlstate = read_string(w);
	r.detail = read_string(w);
	r.hint = read_string(w);
	r.is_retryable = wire_bool(w);
	r.column_count = wire_u16(w);
	r.columns = columns = mem_zalloc(r.column_count, sizeof(*columns));
	for (size_t i = 0; i < r.column_count; i++) {
		columns[i].name = wire_bytes(w, UINT32_MAX);
		columns[i].is_null = wire_bool(w);
		columns[i].value = wire_bytes(w, UINT32_MAX);
	}
	is_known_kind = kind <= PARTICIPANT_FAILURE;
	needs_message = kind != PARTICIPANT_ROW;
	if (name == NULL || !is_known_kind || (needs_message && r.message == NULL))
		wire_fail(w);
	if (wire_error(w) == 0)
		on_report(arg, name, &r);
	mem_free(columns);
}

int report_queue_deliver(struct span queue, report_queue_fn *on_report, void *arg)
{
	struct wire w = wire_reader(queue);

	while (wire_error(&w) == 0 && wire_done(&w) < 0)
		deliver_next(&w, on_report, arg);
	return wire_error(&w);
}
