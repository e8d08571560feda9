/*
 * `hbmon top` shows the state of a monitor's senders, jobs and probes, refreshed every second.
 *
 * It draws on the terminal's alternate screen, so the previous contents return on exit.
 */
#include <fcntl.h>
#include <inttypes.h>
#include <signal.h>
#include <stddef.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <termios.h>
#include <unistd.h>

#include "base/array.h"
#include "base/limit.h"
#include "base/mem.h"
#include "base/num.h"
#include "base/printable.h"
#include "engine/hbmon/control.h"
#include "engine/hbmon/event/health.h"
#include "engine/hbmon/status_line.h"
#include "net/loop.h"
#include "os/clock.h"
#include "os/fd.h"
#include "os/log.h"
#include "verbs.h"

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

/* The columns. If the terminal is too narrow, the last ones are cut off. */
static const struct {
	const char *heading;
	enum status_field field;
} columns[] = {
	{ "HEALTH", STATUS_HEALTH }, { "NAME", STATUS_NAME },           { "TYPE", STATUS_TYPE },
	{ "GROUP", STATUS_GROUP },   { "FOR", STATUS_SINCE },           { "CAUSE", STATUS_CAUSE },
	{ "BLAME", STATUS_BLAME },   { "CONDITION", STATUS_CONDITION },
};

enum {
	COLUMNS = ARRAY_COUNT(columns)
};

struct top_row {
	struct status_line line;
	enum health health;
};

struct top {
	const struct top_config *config;
	struct loop *loop;
	struct loop_timer *timer;
	struct loop_poll *keys;
	int terminal;
	struct termios saved_mode;
};

static int compare(const void *a, const void *b)
{
	const struct top_row *left = a, *right = b;

	return left->health != right->health ? (int)left->health - (int)right->health
					     : span_compare(left->line.field[STATUS_NAME],
							    right->line.field[STATUS_NAME]);
}

/* Format the time since a timestamp, rounded down to a unit of which at least two have passed. */
static const char *format_age(struct span since, char text[static NUM_TEXT_BYTES])
{
	static const uint64_t units_ms[] = { 86400000, 3600000, 60000, 1000 };
	uint64_t since_ms = status_time_ms(since), now_ms = clock_wall_ms();
	uint64_t age_ms = now_ms > since_ms ? now_ms - since_ms : 0;
	size_t i = 0;

	while (units_ms[i] > 1000 && age_ms < 2 * units_ms[i])
		i++;
	return num_duration_text(age_ms - age_ms % units_ms[i], text);
}

/*
 * Format one cell of a row, or of the header if row is NULL, and return its length. The text comes
 * from the monitor, which may run as a less privileged user.
 */
static int format_cell(const struct top_row *row, size_t column, char cell[static CELL_BYTES])
{
	struct span text = row == NULL ? span_str(columns[column].heading)
				       : row->line.field[columns[column].field];
	char time[NUM_TEXT_BYTES];

	if (text.len == 0)
		text = span_str("-");
	else if (row != NULL && columns[column].field == STATUS_SINCE)
		text = span_str(format_age(text, time));
	return (int)printable_copy(cell, CELL_BYTES, &text, false);
}

static void widen_columns(int widths[static COLUMNS], const struct top_row *row)
{
	char cell[CELL_BYTES];

	for (size_t i = 0; i < COLUMNS; i++) {
		int width = format_cell(row, i, cell) + 2;

		widths[i] = width > widths[i] ? width : widths[i];
	}
}

/* Add a row, or the header if row is NULL, cut off after `room` columns of the terminal. */
static void add_row(struct buf *out, const struct top_row *row, const int widths[static COLUMNS],
		    int room)
{
	char cell[CELL_BYTES];

	buf_add_str(out, row == NULL ? REVERSE_VIDEO : colours[row->health]);
	for (size_t i = 0; i < COLUMNS && room > 0; i++) {
		int width = widths[i] < room ? widths[i] : room;
		int size = format_cell(row, i, cell);

		/* Pad or truncate the cell to its width. */
		buf_addf(out, "%-*.*s", width, size < width ? size : width, cell);
		if (row != NULL && i == 0)
			buf_add_str(out, RESET_STYLE); /* only the first cell of a row is colored */
		room -= width;
	}
	buf_add_str(out, ERASE_REST_OF_LINE RESET_STYLE "\n");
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
 * a table with as many of the rows as fit, sorted by health and name.
 */
static void draw(const struct top *t, struct top_row *rows, size_t count, struct buf *out)
{
	struct winsize size = { .ws_row = 0 };
	size_t health_counts[HEALTH_COUNT] = { 0 }, shown_count;
	int widths[COLUMNS] = { 0 }, line_width;
	char time[CLOCK_TEXT_BYTES];

	(void)ioctl(t->terminal, TIOCGWINSZ, &size); /* on failure, the size stays 0 */
	shown_count = table_height(&size);
	shown_count = shown_count < count ? shown_count : count;
	line_width = (size.ws_col == 0 ? DEFAULT_COLUMNS : size.ws_col) - 1;
	if (count > 0)
		qsort(rows, count, sizeof(rows[0]), compare);
	for (size_t i = 0; i < count; i++)
		health_counts[rows[i].health]++;
	buf_add_str(out, CURSOR_HOME);
	for (size_t i = 0; i < HEALTH_COUNT; i++)
		if (health_counts[i] > 0)
			buf_addf(out, "%s%zu %s" RESET_STYLE "  ", colours[i], health_counts[i],
				 health_names[i]);
	buf_addf(out, "%s  %.8s UTC" ERASE_REST_OF_LINE "\n",
		 control_target_name(&t->config->monitor),
		 clock_text(clock_wall_ms(), time) + DATE_BYTES);
	widen_columns(widths, NULL); /* NULL is the header */
	for (size_t i = 0; i < shown_count; i++)
		widen_columns(widths, &rows[i]);
	add_row(out, NULL, widths, line_width);
	for (size_t i = 0; i < shown_count; i++)
		add_row(out, &rows[i], widths, line_width);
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
	struct top_row *rows = NULL;
	struct status_line line;
	struct err err;
	int r = control_ask(&t->config->monitor, NULL, &text, &err);
	struct span rest = buf_span(&text);
	size_t count = 0, cap = 0;

	if (r < 0) {
		buf_addf(&out, CURSOR_HOME "%s: %s" ERASE_REST_OF_LINE "\n" ERASE_REST_OF_SCREEN,
			 control_target_name(&t->config->monitor), PRINTABLE_ERR(&err));
	} else {
		while (status_line_read(&rest, &line)) {
			rows = mem_room(rows, count, &cap, sizeof(rows[0]));
			rows[count].line = line;
			rows[count++].health = health_parse(line.field[STATUS_HEALTH]);
		}
		draw(t, rows, count, &out);
	}
	write_to(t, buf_span(&out));
	mem_free(rows);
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
};
