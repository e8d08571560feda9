/*
 * Draws the history of operations on one key as an SVG timeline.
 *
 * Calls and returns are spaced evenly rather than by clock time, so that every overlap is visible.
 * If the history is not linearizable, the stretch that shows the violation (the window) is marked
 * by thick borders and boundary lines as well as by color. If the window has more than
 * LIMIT_DRAWN_OPERATIONS operations, only the last ones are drawn.
 */
#include "bin/lincheck/verbs/svg.h"

#include "base/buf.h"
#include "base/err.h"
#include "base/limit.h"
#include "base/mem.h"
#include "codec/svg.h"
#include "codec/xml.h"
#include "os/fd.h"
#include "os/fs/file.h"
#include "os/log.h"
#include "bin/lincheck/verbs/report.h"

#include "base/banned.h"

enum {
	LIMIT_DRAWN_OPERATIONS = 200,
	LIMIT_DRAWN_LABEL_BYTES = 24, /* per value on a bar */
	EVENT_SPACING = 56, /* pixels between two events */
	ROW_HEIGHT = 44,
	BAR_HEIGHT = 24,
	LEFT = 90,
	TOP = 64,
	CONTEXT_OPERATIONS = 12 /* operations drawn before a window */
};

struct svg {
	struct file_replace file;
	const char *path;
	struct buf text; /* empty if nothing has been drawn */
};

/* The contents and layout of one drawing. */
struct drawing {
	struct svg *svg;
	const struct history *history;
	const struct history_op **ops;
	size_t count;
	uint32_t *positions; /* positions of the drawn events */
	size_t position_count;
	uint32_t *rows; /* the process of each row */
	size_t row_count;
	const struct history_window *window; /* NULL for a linearizable history */
};

enum exit_code svg_open(struct svg **out, const char *path)
{
	struct svg *svg = *out = mem_zalloc(1, sizeof(*svg));
	struct err err;
	int r;

	svg->path = path;
	svg->text = (struct buf)BUF_INIT(LIMIT_CONFIG_BYTES);
	r = file_replace_open(&svg->file, path, &err);
	if (r == 0)
		return EXIT_YES;
	log_error_cause(&err, "%s", path);
	return exit_not_written(r);
}

void svg_free(struct svg *svg)
{
	if (svg == NULL)
		return;
	file_replace_release(&svg->file);
	buf_release(&svg->text);
	mem_free(svg);
}

enum exit_code svg_commit(struct svg *svg)
{
	struct err err;
	int r;

	if (svg->text.size == 0) {
		log_warning("%s: not written: no verdict to draw", svg->path);
		return EXIT_YES;
	}
	r = fd_write(svg->file.fd, buf_span(&svg->text));
	r = r < 0 ? err_set_errno(&err, r) : file_replace_commit(&svg->file, &err);
	if (r < 0)
		log_error_cause(&err, "%s", svg->path);
	return r < 0 ? exit_not_written(r) : EXIT_YES;
}

/* --- Text */

static void add_text(struct buf *b, struct span text)
{
	xml_add_label(b, text, LIMIT_DRAWN_LABEL_BYTES);
}

/*
 * Append the label of an operation's bar: "NAME ARGUMENT = RESULT", with "?" if the outcome is
 * unknown. report_add_in and report_add_out yield "-" for a missing value, which is omitted.
 */
static void add_label(struct buf *b, const struct history *h, const struct history_op *op)
{
	struct buf text = BUF_INIT(2 * (size_t)LIMIT_RECORD_BYTES + LIMIT_LOG_LINE_BYTES);

	buf_add_str(b, op->verb->name);
	report_add_in(h, op, &text);
	if (!span_equal(buf_span(&text), SPAN_LITERAL("-"))) {
		buf_add_char(b, ' ');
		add_text(b, buf_span(&text));
	}
	buf_reset(&text);
	report_add_out(h, op, &text);
	if (!span_equal(buf_span(&text), SPAN_LITERAL("-"))) {
		buf_add_str(b, " = ");
		add_text(b, buf_span(&text));
	}
	if (op->returned == HISTORY_NEVER)
		buf_add_str(b, " ?");
	buf_release(&text);
}

/* --- Layout */

/* Return the number of drawn events before a position. */
static size_t count_events_before(const struct drawing *d, uint32_t position)
{
	size_t count = 0;

	for (size_t i = 0; i < d->position_count; i++)
		count += d->positions[i] < position;
	return count;
}

static unsigned x_of(const struct drawing *d, uint32_t position)
{
	return LEFT + EVENT_SPACING * (unsigned)count_events_before(d, position);
}

static unsigned right_edge(const struct drawing *d)
{
	return LEFT + EVENT_SPACING * (unsigned)(d->position_count + 1);
}

static unsigned y_of(const struct drawing *d, uint32_t process)
{
	unsigned row = 0;

	while (d->rows[row] != process)
		row++;
	return TOP + ROW_HEIGHT * row + (ROW_HEIGHT - BAR_HEIGHT) / 2;
}

/* Collect the positions of the calls and returns in d->ops, and give each process a row. */
static void lay_out(struct drawing *d)
{
	d->positions = mem_zalloc(2 * d->count, sizeof(d->positions[0]));
	d->rows = mem_zalloc(d->count, sizeof(d->rows[0]));
	for (size_t i = 0; i < d->count; i++) {
		const struct history_op *op = d->ops[i];
		size_t row = 0;

		d->positions[d->position_count++] = op->invoked;
		if (op->returned != HISTORY_NEVER)
			d->positions[d->position_count++] = op->returned;
		while (row < d->row_count && d->rows[row] != op->process)
			row++;
		if (row == d->row_count)
			d->rows[d->row_count++] = op->process;
	}
}

/* --- Drawing */

/*
 * Begin the document, and draw the title, the explanation, and each process's name and horizontal
 * line.
 */
static void draw_head(const struct drawing *d, struct history_event_word key, const char *verdict,
		      const char *explanation)
{
	struct buf *b = &d->svg->text;
	unsigned width = right_edge(d) + 20;
	unsigned height = TOP + ROW_HEIGHT * (unsigned)d->row_count + 20;

	svg_document_begin(b, (int)width, (int)height, "monospace", 11);
	buf_add_str(b, "<text x=\"10\" y=\"20\" font-size=\"14\">");
	if (!key.is_nil) {
		buf_add_str(b, "key ");
		add_text(b, key.text);
		buf_add_str(b, ": ");
	}
	buf_addf(b, "%s</text>\n", verdict);
	svg_text(b, 10, 38, "fill=\"#444444\"", explanation);
	for (size_t i = 0; i < d->row_count; i++) {
		unsigned y = TOP + ROW_HEIGHT * (unsigned)i + ROW_HEIGHT / 2;

		buf_addf(b, "<text x=\"10\" y=\"%u\">", y + 4);
		add_text(b, history_process(d->history, d->rows[i]));
		buf_addf(b,
			 "</text>\n<line x1=\"%d\" y1=\"%u\" x2=\"%u\" y2=\"%u\" "
			 "stroke=\"#e4e4e4\"/>\n",
			 LEFT - 10, y, right_edge(d), y);
	}
}

/*
 * Draw an operation as a labeled bar from its call to its return. A bar within the window is red
 * and has a thick border. If the outcome is unknown, the bar is dashed and extends to the right
 * edge.
 */
static void draw_op(const struct drawing *d, const struct history_op *op)
{
	struct buf *b = &d->svg->text;
	bool is_in_window =
		d->window != NULL && history_window_relation(d->window, op) == HISTORY_WITHIN;
	bool has_returned = op->returned != HISTORY_NEVER;
	unsigned x = x_of(d, op->invoked), y = y_of(d, op->process);
	unsigned end = has_returned ? x_of(d, op->returned) : right_edge(d);

	/* The path draws the top, left and bottom edges, and Z closes it on the right. */
	buf_addf(
		b,
		"<path d=\"M%u %uH%uV%uH%u%s\" fill=\"%s\" stroke=\"%s\" stroke-width=\"%d\"%s/>\n",
		end, y, x, y + BAR_HEIGHT, end, has_returned ? "Z" : "",
		is_in_window ? "#f9d5d0" : "#e3eaf3", is_in_window ? "#b3261e" : "#5b7291",
		is_in_window ? 2 : 1, has_returned ? "" : " stroke-dasharray=\"5 3\"");
	buf_addf(b, "<text x=\"%u\" y=\"%u\">", x + 4, y + BAR_HEIGHT - 8);
	add_label(b, d->history, op);
	buf_add_str(b, "</text>\n");
}

static void draw_line(const struct drawing *d, unsigned x, const char *label)
{
	buf_addf(&d->svg->text,
		 "<line x1=\"%u\" y1=\"%d\" x2=\"%u\" y2=\"%u\" stroke=\"#b3261e\" "
		 "stroke-dasharray=\"2 3\"/>\n<text x=\"%u\" y=\"%d\" fill=\"#b3261e\">%s</text>\n",
		 x, TOP - 6, x, TOP + ROW_HEIGHT * (unsigned)d->row_count, x + 3, TOP - 6, label);
}

static void draw_point(const struct drawing *d, unsigned x, uint32_t process, size_t number)
{
	unsigned y = y_of(d, process);

	buf_addf(&d->svg->text,
		 "<circle cx=\"%u\" cy=\"%u\" r=\"3\" fill=\"#1b5e20\"/>\n"
		 "<text x=\"%u\" y=\"%u\" font-size=\"9\" fill=\"#1b5e20\">%zu</text>\n",
		 x, y, x - 3, y - 4, number);
}

/*
 * Draw and number the linearization points of the operations in order. Each goes in the first gap
 * between events that is after its call and not before the preceding point. Gap n follows the n-th
 * drawn event, counting from 0. Points in the same gap are spaced evenly.
 */
static void draw_points(const struct drawing *d, const struct history_op *const *order,
			size_t count)
{
	size_t gap = 0, end;

	for (size_t first = 0; first < count; first = end) {
		size_t call_gap = count_events_before(d, order[first]->invoked);

		gap = call_gap > gap ? call_gap : gap;
		/* order[first..end) share this gap, because all were called before it. */
		end = first + 1;
		while (end < count && count_events_before(d, order[end]->invoked) <= gap)
			end++;
		for (size_t i = first; i < end; i++) {
			size_t offset = EVENT_SPACING * (i - first + 1) / (end - first + 1);

			draw_point(d, LEFT + EVENT_SPACING * (unsigned)gap + (unsigned)offset,
				   order[i]->process, i + 1);
		}
	}
}

static void start(struct drawing *d, struct svg *svg, const struct history *h, size_t room)
{
	*d = (struct drawing){ .svg = svg, .history = h };
	d->ops = mem_zalloc(room, sizeof(d->ops[0]));
	buf_reset(&svg->text);
}

static void finish(struct drawing *d)
{
	svg_document_end(&d->svg->text);
	mem_free(d->ops);
	mem_free(d->positions);
	mem_free(d->rows);
}

void svg_draw_window(struct svg *svg, const struct history *h, struct history_part part,
		     const struct history_window *window)
{
	size_t before_count = 0, within_count = 0, excess_before, excess_within;
	struct drawing d;

	start(&d, svg, h, part.count);
	d.window = window;
	/* Count the operations in the window, and the earlier ones, which serve as context. */
	for (size_t i = 0; i < part.count; i++) {
		bool is_within = history_window_relation(window, &part.ops[i]) == HISTORY_WITHIN;

		if (is_within)
			within_count++;
		else if (part.ops[i].invoked < window->start)
			before_count++;
	}
	/* Select the last operations of each kind, by skipping the excess at the beginning. */
	excess_before = before_count > CONTEXT_OPERATIONS ? before_count - CONTEXT_OPERATIONS : 0;
	excess_within =
		within_count > LIMIT_DRAWN_OPERATIONS ? within_count - LIMIT_DRAWN_OPERATIONS : 0;
	for (size_t i = 0; i < part.count; i++) {
		const struct history_op *op = &part.ops[i];
		bool is_within = history_window_relation(window, op) == HISTORY_WITHIN;
		size_t *excess = is_within ? &excess_within : &excess_before;

		if (!is_within && op->invoked >= window->start)
			continue; /* neither in the window nor before it */
		if (*excess > 0)
			--*excess;
		else
			d.ops[d.count++] = op;
	}
	lay_out(&d);
	draw_head(&d, part.key, "not linearizable",
		  window->fails_from_any_state
			  ? "The marked operations cannot be ordered, whatever the state "
			    "before them. ? : unknown outcome."
			  : "The marked operations cannot be ordered from the initial "
			    "state. ? : unknown outcome.");
	for (size_t i = 0; i < d.count; i++)
		draw_op(&d, d.ops[i]);
	draw_line(&d, x_of(&d, window->start) - EVENT_SPACING / 2, "from here");
	draw_line(&d, x_of(&d, window->end) - EVENT_SPACING / 2, "to here");
	finish(&d);
}

void svg_draw_order(struct svg *svg, const struct history *h, struct history_part part,
		    const struct history_answer *answer)
{
	const struct history_op **order = mem_zalloc(answer->order_count, sizeof(order[0]));
	size_t count = 0;
	struct drawing d;

	start(&d, svg, h, part.count);
	d.count = part.count < LIMIT_DRAWN_OPERATIONS ? part.count : LIMIT_DRAWN_OPERATIONS;
	for (size_t i = 0; i < d.count; i++)
		d.ops[i] = &part.ops[i];
	/* Keep only the drawn operations in the order. answer->order has indexes into the part. */
	for (size_t i = 0; i < answer->order_count; i++)
		if (answer->order[i] < d.count)
			order[count++] = &part.ops[answer->order[i]];
	lay_out(&d);
	draw_head(&d, part.key, "linearizable",
		  d.count == part.count ? "The points are one order. ? : unknown outcome."
					: "The points are one order of the first operations. "
					  "? : unknown outcome.");
	for (size_t i = 0; i < d.count; i++)
		draw_op(&d, d.ops[i]);
	draw_points(&d, order, count);
	finish(&d);
	mem_free(order);
}
