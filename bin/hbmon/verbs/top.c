/*
 * `hbmon top` shows the state of a monitor's senders, jobs and probes, refreshed every second.
 *
 * It draws on the terminal's alternate screen, so the previous contents return on exit.
 */
#include <ctype.h>
#include <fcntl.h>
#include <signal.h>
#include <stddef.h>
#include <sys/ioctl.h>
#include <termios.h>
#include <unistd.h>

#include "base/limit.h"
#include "base/printable.h"
#include "net/loop.h"
#include "os/clock.h"
#include "os/fd.h"
#include "os/log.h"
#include "bin/hbmon/control/control.h"
#include "bin/hbmon/status/status_columns.h"
#include "bin/hbmon/verbs/verbs.h"

#include "base/banned.h"

enum {
	REFRESH_MS = 1000,
	CELL_BYTES = 256,
	SCREEN_BYTES = 1 << 18,
	DEFAULT_ROWS = 24, /* the size of a terminal that does not report one */
	DEFAULT_COLUMNS = 80,
	OTHER_LINES = 3, /* the summary, the header, and "and N more" */
	DATE_BYTES = 11, /* what precedes the time of day in a timestamp */
	CTRL_C = 3
};

/* Escape sequences of ANSI terminals. */
#define CURSOR_HOME "\x1b[H"
#define HIDE_CURSOR "\x1b[?25l"
#define SHOW_CURSOR "\x1b[?25h"
#define ERASE_REST_OF_LINE "\x1b[K"
#define ERASE_REST_OF_SCREEN "\x1b[J"
#define ENTER_ALTERNATE_SCREEN "\x1b[?1049h"
#define LEAVE_ALTERNATE_SCREEN "\x1b[?1049l"
#define REVERSE_VIDEO "\x1b[7m"
#define RESET_STYLE "\x1b[0m"

struct top_config {
	struct control_target monitor;
};

static struct top_config config;

static const struct opt options[] = {
	CONTROL_OPTIONS(top_config),
	{ .name = NULL },
};

static const char *const colours[HEALTH_COUNT] = {
	[HEALTH_DOWN] = "\x1b[31;1m",       [HEALTH_UNKNOWN] = "\x1b[1m",
	[HEALTH_ACKNOWLEDGED] = "\x1b[31m", [HEALTH_SUSPECT] = "\x1b[33m",
	[HEALTH_DEGRADED] = "\x1b[35m",     [HEALTH_MAINTENANCE] = "\x1b[34m",
	[HEALTH_UP] = "\x1b[32m",           [HEALTH_LEFT] = "\x1b[2m",
};

struct top {
	const struct top_config *config;
	struct loop *loop;
	struct loop_timer *timer;
	struct loop_poll *keys;
	int terminal;
	struct termios saved_mode;
};

/*
 * Format one cell of a row, or of the header if row is NULL, and return its length. The text comes
 * from the monitor, which may run as a less privileged user.
 */
static int format_cell(const struct status_row *row, size_t column, char cell[static CELL_BYTES])
{
	struct span text = span_str(row == NULL ? status_column_names[column] : row->cells[column]);
	size_t size;

	if (text.len == 0)
		text = span_str("-");
	size = printable_copy(cell, CELL_BYTES, &text, false);
	for (size_t i = 0; row == NULL && i < size; i++)
		cell[i] = (char)toupper((unsigned char)cell[i]);
	return (int)size;
}

/* Make room for a row. A column that no row uses keeps the width 0. */
static void widen_columns(int widths[static STATUS_COLUMNS], const struct status_rows *rows,
			  const struct status_row *row)
{
	char cell[CELL_BYTES];

	for (size_t i = 0; i < STATUS_COLUMNS; i++) {
		int width = rows->is_used[i] ? format_cell(row, i, cell) + 2 : 0;

		widths[i] = width > widths[i] ? width : widths[i];
	}
}

/* Add a row, or the header if row is NULL, cut off after `room` columns of the terminal. */
static void add_row(struct buf *out, const struct status_row *row,
		    const int widths[static STATUS_COLUMNS], int room)
{
	char cell[CELL_BYTES];

	buf_add_str(out, row == NULL ? REVERSE_VIDEO : "");
	for (size_t i = 0; i < STATUS_COLUMNS && room > 0; i++) {
		bool is_colored = row != NULL && i == COLUMN_HEALTH;
		int width = widths[i] < room ? widths[i] : room;
		int size = format_cell(row, i, cell);

		/* Pad or truncate the cell to its width. */
		buf_addf(out, "%s%-*.*s%s", is_colored ? colours[row->health] : "", width,
			 size < width ? size : width, cell, is_colored ? RESET_STYLE : "");
		room -= width;
	}
	buf_add_str(out, ERASE_REST_OF_LINE RESET_STYLE "\n");
}

/* Add what has selected the monitor. It may listen on any address of this host. */
static void add_monitor(struct buf *out, const struct control_target *monitor)
{
	uint16_t port;

	if (control_target_port(monitor, &port))
		buf_addf(out, "port %u", port);
	else
		buf_add_str(out, control_target_name(monitor));
}

/* Return how many rows of the table fit on the terminal, which is at least one. */
static size_t table_height(const struct winsize *size)
{
	if (size->ws_row == 0)
		return DEFAULT_ROWS - OTHER_LINES;
	return size->ws_row > OTHER_LINES + 1 ? size->ws_row - (unsigned)OTHER_LINES : 1;
}

/*
 * Append one screen to out: a line with the number of subjects in each state and the time, and then
 * a table with as many of the rows as fit, sorted by urgency and name.
 */
static void draw(const struct top *t, struct status_rows *rows, struct buf *out)
{
	const size_t count = rows->count;
	struct winsize size = { .ws_row = 0 };
	size_t health_counts[HEALTH_COUNT] = { 0 }, shown_count;
	int widths[STATUS_COLUMNS] = { 0 }, line_width;
	char time[CLOCK_TEXT_BYTES];

	(void)ioctl(t->terminal, TIOCGWINSZ, &size); /* on failure, the size stays 0 */
	shown_count = table_height(&size);
	shown_count = shown_count < count ? shown_count : count;
	line_width = (size.ws_col == 0 ? DEFAULT_COLUMNS : size.ws_col) - 1;
	status_rows_sort(rows);
	for (size_t i = 0; i < count; i++)
		health_counts[rows->items[i].health]++;
	buf_add_str(out, CURSOR_HOME);
	for (size_t i = 0; i < HEALTH_COUNT; i++)
		if (health_counts[i] > 0)
			buf_addf(out, "%s%zu %s" RESET_STYLE "  ", colours[i], health_counts[i],
				 health_names[i]);
	add_monitor(out, &t->config->monitor);
	buf_addf(out, "  %.8s UTC" ERASE_REST_OF_LINE "\n",
		 clock_text(clock_wall_ms(), time) + DATE_BYTES);
	widen_columns(widths, rows, NULL); /* NULL is the header */
	for (size_t i = 0; i < shown_count; i++)
		widen_columns(widths, rows, &rows->items[i]);
	add_row(out, NULL, widths, line_width);
	for (size_t i = 0; i < shown_count; i++)
		add_row(out, &rows->items[i], widths, line_width);
	buf_add_str(out, ERASE_REST_OF_SCREEN);
	if (count > shown_count)
		buf_addf(out, "and %zu more", count - shown_count);
}

/* Write to the terminal, and quit if it is gone. */
static void write_to(struct top *t, struct span text)
{
	if (fd_write(t->terminal, text) < 0)
		loop_stop(t->loop);
}

/*
 * Fetch the monitor's state, redraw the screen with it or with the error, and schedule the next
 * refresh.
 */
static void refresh(void *arg)
{
	struct top *t = arg;
	struct buf text = BUF_INIT(LIMIT_CONFIG_BYTES), out = BUF_INIT(SCREEN_BYTES);
	struct status_rows rows = { .count = 0 };
	struct status_line line;
	struct err err;
	int r = control_ask(&t->config->monitor, NULL, &text, &err);
	struct span rest = buf_span(&text);

	if (r < 0) {
		buf_add_str(&out, CURSOR_HOME);
		add_monitor(&out, &t->config->monitor);
		buf_addf(&out, ": %s" ERASE_REST_OF_LINE "\n" ERASE_REST_OF_SCREEN,
			 PRINTABLE_ERR(&err));
	} else {
		while (status_line_read(&rest, &line))
			status_rows_add(&rows, &line, clock_wall_ms());
		draw(t, &rows, &out);
	}
	write_to(t, buf_span(&out));
	status_rows_release(&rows);
	buf_release(&out);
	buf_release(&text);
	loop_timer_set(t->timer, loop_now_ms(t->loop) + REFRESH_MS);
}

static void on_key(void *arg, unsigned events)
{
	struct top *t = arg;
	char key = 'q';

	(void)events;
	if (fd_read(t->terminal, &key, 1) <= 0 || key == 'q' || key == CTRL_C)
		loop_stop(t->loop);
}

static void stop(void *arg)
{
	struct top *t = arg;

	loop_stop(t->loop);
}

/*
 * Take over the terminal, keep the screen up to date until the user quits, and restore the
 * terminal.
 */
static void show(struct top *t)
{
	struct termios raw = t->saved_mode;

	raw.c_lflag &= ~(tcflag_t)(ICANON | ECHO);
	(void)tcsetattr(t->terminal, TCSAFLUSH, &raw); /* on failure, keys are echoed */
	write_to(t, SPAN_LITERAL(ENTER_ALTERNATE_SCREEN HIDE_CURSOR));
	loop_signal(t->loop, SIGTERM, stop, t);
	loop_signal(t->loop, SIGINT, stop, t);
	loop_signal(t->loop, SIGHUP, stop, t);
	loop_signal(t->loop, SIGWINCH, refresh, t);
	loop_poll_set(t->keys, LOOP_READABLE);
	refresh(t);
	(void)loop_run(t->loop);
	write_to(t, SPAN_LITERAL(SHOW_CURSOR LEAVE_ALTERNATE_SCREEN));
	(void)tcsetattr(t->terminal, TCSAFLUSH, &t->saved_mode);
}

static enum exit_code run(const void *given, struct opt_operands operands, struct out *out)
{
	struct top t = { .config = given, .terminal = fd_open("/dev/tty", O_RDWR, 0) };

	(void)operands;
	if (isatty(out->fd) == 0 || t.terminal < 0 || tcgetattr(t.terminal, &t.saved_mode) < 0) {
		log_error_hint("top requires a terminal", "use hbmon status in scripts");
		fd_release(t.terminal);
		return EXIT_USAGE;
	}
	t.loop = loop_new();
	t.timer = loop_timer_new(t.loop, refresh, &t);
	t.keys = loop_poll_new(t.loop, t.terminal, on_key, &t);
	if (t.keys != NULL)
		show(&t);
	loop_poll_free(t.keys);
	loop_timer_free(t.timer);
	loop_free(t.loop);
	fd_release(t.terminal);
	return EXIT_YES;
}

const struct opt_verb top_verb = {
	.name = "top",
	.summary = "Show a continuously updated table of senders, jobs and probes.",
	.page = "hbmon-status",
	.operands = "",
	.options = options,
	.config = &config,
	.run = run,
	.example = "hbmon top\n",
};
