/*
 * hbmon top: shows the state of all senders, refreshed every second.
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

#include "base/limit.h"
#include "base/mem.h"
#include "base/num.h"
#include "base/printable.h"
#include "monitor/control.h"
#include "monitor/status_line.h"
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
	STATES = 5
};

struct top_config {
	struct control_target monitor;
};

static struct top_config config;

/* clang-format off */
static const struct opt options[] = {
	CONTROL_OPTIONS(struct top_config),
	{ .name = NULL },
};
/* clang-format on */

/* The states in display order. */
static const struct {
	const char *name, *colour;
} states[STATES] = { { "down", "\x1b[31;1m" },
		     { "suspect", "\x1b[33m" },
		     { "up", "\x1b[32m" },
		     { "left", "\x1b[2m" },
		     { "", "" } };

struct top {
	const struct top_config *config;
	struct loop *loop;
	struct loop_timer *timer;
	struct loop_poll *keys;
	int terminal;
	struct termios before;
	enum exit_code code;
};

static size_t rank(const struct status_line *line)
{
	size_t i = 0;

	while (i < STATES - 1 && !span_equal(line->field[STATUS_STATE], span_str(states[i].name)))
		i++;
	return i;
}

static int compare(const void *a, const void *b)
{
	const struct status_line *left = a, *right = b;
	size_t x = rank(left), y = rank(right);

	return x != y ? (x < y ? -1 : 1)
		      : span_compare(left->field[STATUS_NAME], right->field[STATUS_NAME]);
}

/* The text comes from the monitor, which may run as a less privileged user. */
static void add_cell(struct buf *out, struct span text, int width)
{
	char cell[CELL_BYTES];
	int size = (int)printable_copy(cell, sizeof(cell), &text, false);

	buf_addf(out, "%-*.*s ", width, size < width ? size : width, cell);
}

static void add_line(struct buf *out, const struct status_line *line, int columns)
{
	const char *colour = states[rank(line)].colour;
	uint64_t since_ms = status_time_ms(line->field[STATUS_SINCE]), now_ms = clock_wall_ms();
	char time[NUM_TEXT_BYTES];
	uint64_t for_ms = now_ms > since_ms ? (now_ms - since_ms) / 1000 * 1000 : 0;

	buf_add_str(out, colour);
	add_cell(out, line->field[STATUS_STATE], 8);
	buf_add_str(out, "\x1b[0m");
	add_cell(out, span_str(num_duration_text(for_ms, time)), 9);
	add_cell(out, line->field[STATUS_CAUSE], 12);
	add_cell(out, line->field[STATUS_CONDITION], 12);
	add_cell(out, line->field[STATUS_NAME], columns > 80 ? columns - 46 : 34);
	buf_add_str(out, "\x1b[K\n");
}

static void draw(const struct top *t, struct status_line *lines, size_t count, struct buf *out)
{
	struct winsize size = { .ws_row = 0 };
	size_t counts[STATES] = { 0 }, rows;
	char time[CLOCK_TEXT_BYTES];

	(void)ioctl(t->terminal, TIOCGWINSZ, &size); /* on failure, the size stays 0 */
	rows = size.ws_row == 0 ? 21 : size.ws_row > 4 ? size.ws_row - 3U : 1;
	if (count > 0)
		qsort(lines, count, sizeof(lines[0]), compare);
	for (size_t i = 0; i < count; i++)
		counts[rank(&lines[i])]++;
	buf_add_str(out, "\x1b[H");
	for (size_t i = 0; i < STATES - 1; i++)
		buf_addf(out, "%s%zu %s\x1b[0m  ", counts[i] > 0 ? states[i].colour : "", counts[i],
			 states[i].name);
	buf_addf(out, " %s  %.8s UTC\x1b[K\n", control_target_name(&t->config->monitor),
		 clock_text(clock_wall_ms(), time) + 11);
	buf_add_str(out, "\x1b[7m");
	add_cell(out, SPAN_LITERAL("STATE"), 8);
	add_cell(out, SPAN_LITERAL("FOR"), 9);
	add_cell(out, SPAN_LITERAL("CAUSE"), 12);
	add_cell(out, SPAN_LITERAL("CONDITION"), 12);
	add_cell(out, SPAN_LITERAL("NAME"), 34);
	buf_add_str(out, "\x1b[K\x1b[0m\n");
	for (size_t i = 0; i < count && i < rows; i++)
		add_line(out, &lines[i], size.ws_col);
	buf_add_str(out, "\x1b[J");
	if (count > rows)
		buf_addf(out, "and %zu more", count - rows);
}

/* Write to the terminal, and quit if it is gone. */
static void write_to(struct top *t, struct span text)
{
	if (fd_write(t->terminal, text) < 0)
		loop_stop(t->loop);
}

static void refresh(void *arg)
{
	struct top *t = arg;
	struct buf text = BUF_INIT(LIMIT_CONFIG_BYTES), out = BUF_INIT(SCREEN_BYTES);
	struct status_line *lines = NULL;
	struct err err;
	int r = control_ask(&t->config->monitor, NULL, &text, &err);
	struct span rest = buf_span(&text);
	size_t count = 0, cap = 0;

	if (r < 0) {
		buf_addf(&out, "\x1b[H%s: %s\x1b[K\n\x1b[J",
			 control_target_name(&t->config->monitor), err.text);
	} else {
		lines = mem_room(lines, count, &cap, sizeof(lines[0]));
		while (status_line_read(&rest, &lines[count]))
			lines = mem_room(lines, ++count, &cap, sizeof(lines[0]));
		draw(t, lines, count, &out);
	}
	write_to(t, buf_span(&out));
	mem_free(lines);
	buf_release(&out);
	buf_release(&text);
	loop_timer_set(t->timer, loop_now_ms(t->loop) + REFRESH_MS);
}

static void on_key(void *arg, unsigned events)
{
	struct top *t = arg;
	char key = 'q';

	(void)events;
	if (fd_read(t->terminal, &key, 1) <= 0 || key == 'q' || key == 3)
		loop_stop(t->loop);
}

static void stop(void *arg)
{
	struct top *t = arg;

	loop_stop(t->loop);
}

static void show(struct top *t)
{
	struct termios raw = t->before;

	raw.c_lflag &= ~(tcflag_t)(ICANON | ECHO);
	(void)tcsetattr(t->terminal, TCSAFLUSH, &raw); /* on failure, keys are echoed */
	write_to(t, SPAN_LITERAL("\x1b[?1049h\x1b[?25l"));
	loop_signal(t->loop, SIGTERM, stop, t);
	loop_signal(t->loop, SIGINT, stop, t);
	loop_signal(t->loop, SIGHUP, stop, t);
	loop_signal(t->loop, SIGWINCH, refresh, t);
	loop_poll_set(t->keys, LOOP_READABLE);
	refresh(t);
	(void)loop_run(t->loop);
	write_to(t, SPAN_LITERAL("\x1b[?25h\x1b[?1049l"));
	(void)tcsetattr(t->terminal, TCSAFLUSH, &t->before);
}

static enum exit_code run(const void *given, struct opt_operands operands, struct out *out)
{
	struct top t = { .config = given, .terminal = fd_open("/dev/tty", O_RDWR, 0) };

	(void)operands;
	if (isatty(out->fd) == 0 || t.terminal < 0 || tcgetattr(t.terminal, &t.before) < 0) {
		log_error("top requires a terminal; hint: use hbmon status in scripts");
		(void)fd_close(t.terminal);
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
	(void)fd_close(t.terminal);
	return EXIT_YES;
}

const struct opt_verb top_verb = {
	.name = "top",
	.summary = "Show a continuously updated table of senders and jobs.",
	.operands = "",
	.options = options,
	.config = &config,
	.run = run,
};
