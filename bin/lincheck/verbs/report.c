/*
 * Prints the results of lincheck as TSV or JSON, one record per line.
 *
 * A key that is not linearizable gets a result line that includes a count, followed by that many
 * lines with the operations that cannot be ordered.
 */
#include "bin/lincheck/verbs/report.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/limit.h"
#include "base/num.h"
#include "cli/row.h"

#include "base/banned.h"

/* Append one value of an operation. Return false, appending nothing, if it has no such value. */
static bool add_value(const struct history *h, const struct history_op *op, enum history_role role,
		      struct buf *text)
{
	struct buf scratch = BUF_INIT(NUM_TEXT_BYTES);
	struct history_event_word word;
	bool is_there = history_value(h, op, role, &scratch, &word);

	if (is_there)
		buf_add(text, word.text);
	buf_release(&scratch);
	return is_there;
}

void report_add_in(const struct history *h, const struct history_op *op, struct buf *text)
{
	bool is_pair = op->verb->kind == HISTORY_SWAP;

	if (is_pair)
		buf_add_char(text, '[');
	if (!add_value(h, op, HISTORY_IN, text))
		buf_add_char(text, '-');
	if (is_pair) {
		buf_add_char(text, ' ');
		(void)add_value(h, op, HISTORY_SECOND, text); /* a swap always has both */
		buf_add_char(text, ']');
	}
}

void report_add_out(const struct history *h, const struct history_op *op, struct buf *text)
{
	if (!add_value(h, op, HISTORY_OUT, text))
		buf_add_char(text, '-');
}

static void open_row(const struct report *r, struct row *row, const char *verdict)
{
	row_open(row, r->out, r->is_json ? ROW_JSON : ROW_TSV);
	if (verdict != NULL)
		row_text(row, "verdict", span_str(verdict));
}

static void write_word(struct row *row, const char *name, const struct history_event_word *word)
{
	if (word->is_nil)
		row_nothing(row, name);
	else
		row_text(row, name, word->text);
}

/* Write a count. In TSV it includes its unit, as in "12 keys", so that the line explains itself. */
static void write_count(const struct report *r, struct row *row, const char *name, uint64_t count)
{
	char text[64];

	(void)snprintf(text, sizeof(text), "%" PRIu64 " %s", count, name);
	if (r->is_json)
		row_number(row, name, count);
	else
		row_text(row, name, span_str(text));
}

void report_ordered(const struct report *r)
{
	struct row row;

	open_row(r, &row, "linearizable");
	write_count(r, &row, "keys", history_part_count(r->history));
	write_count(r, &row, "operations", history_called(r->history));
	row_close(&row);
}

void report_undecided(const struct report *r, struct history_part part, const char *why)
{
	struct row row;

	open_row(r, &row, "undecided");
	write_word(&row, "key", &part.key);
	row_text(&row, "out_of", span_str(why));
	row_close(&row);
}

static void write_verdict(const struct report *r, struct history_part part,
			  const struct history_window *window, uint64_t within, uint64_t earlier)
{
	struct row row;

	open_row(r, &row, "not linearizable");
	write_word(&row, "key", &part.key);
	row_number(&row, "operations", within);
	row_text(&row, "state", span_str(window->fails_from_any_state ? "any" : "initial"));
	row_number(&row, "earlier_unknown", earlier);
	row_close(&row);
}

/* Write one value of an operation as a named field, if it has that value. */
static void write_value(const struct report *r, struct row *row, const char *name,
			const struct history_op *op, enum history_role role)
{
	struct buf scratch = BUF_INIT(NUM_TEXT_BYTES);
	struct history_event_word word;

	if (history_value(r->history, op, role, &scratch, &word))
		write_word(row, name, &word);
	buf_release(&scratch);
}

/*
 * Write an operation's values. JSON has a member for each, while TSV combines the arguments in one
 * field.
 */
static void write_values(const struct report *r, struct row *row, const struct history_op *op)
{
	struct buf text = BUF_INIT(2 * (size_t)LIMIT_RECORD_BYTES + NUM_TEXT_BYTES);

	if (r->is_json) {
		write_value(r, row, op->verb->kind == HISTORY_SWAP ? "old" : "in", op, HISTORY_IN);
		write_value(r, row, "new", op, HISTORY_SECOND);
		write_value(r, row, "out", op, HISTORY_OUT);
		return;
	}
	report_add_in(r->history, op, &text);
	row_text(row, "in", buf_span(&text));
	buf_reset(&text);
	report_add_out(r->history, op, &text);
	row_text(row, "out", buf_span(&text));
	buf_release(&text);
}

/*
 * Write one operation of a window, with the input lines of its call and return. The key comes first
 * in JSON, and after the operation in TSV, as in the input format.
 */
static void write_op(const struct report *r, struct history_part part, const struct history_op *op)
{
	struct row row;

	open_row(r, &row, NULL); /* without a verdict */
	if (r->is_json)
		write_word(&row, "key", &part.key);
	row_text(&row, "process", history_process(r->history, op->process));
	row_text(&row, "operation", span_str(op->verb->name));
	if (!r->is_json)
		write_word(&row, "key", &part.key);
	write_values(r, &row, op);
	row_nonzero(&row, "invoke", op->invoke_line);
	row_nonzero(&row, "return", op->returned == HISTORY_NEVER ? 0 : op->return_line);
	row_close(&row);
}

void report_broken(const struct report *r, struct history_part part,
		   const struct history_window *window)
{
	uint64_t counts[] = { [HISTORY_OUTSIDE] = 0, [HISTORY_EARLIER] = 0, [HISTORY_WITHIN] = 0 };

	for (size_t i = 0; i < part.count; i++)
		counts[history_window_relation(window, &part.ops[i])]++;
	write_verdict(r, part, window, counts[HISTORY_WITHIN], counts[HISTORY_EARLIER]);
	for (size_t i = 0; i < part.count; i++)
		if (history_window_relation(window, &part.ops[i]) == HISTORY_WITHIN)
			write_op(r, part, &part.ops[i]);
}
