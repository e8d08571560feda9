/*
 * Each line is assembled first and then written with a single write, so that several daemons can
 * share a terminal. Write errors are ignored, because there is nowhere else to report them.
 */
#include "daemon/log.h"

#include "base/assert.h"
#include "base/buf.h"
#include "base/limit.h"
#include "codec/json/json_string.h"
#include "os/clock.h"
#include "os/terminal.h"

#include "base/banned.h"

static const char *const level_names[] = { "info", "warning", "error" };

static void add_time(struct buf *b)
{
	char text[CLOCK_TEXT_BYTES];

	buf_add_str(b, clock_text(clock_wall_ms(), text));
}

static bool is_plain(const char *text)
{
	for (const char *c = text; *c != '\0'; c++)
		if ((unsigned char)*c <= 0x20 || *c == 0x7f || *c == '"' || *c == '\\')
			return false;
	return *text != '\0';
}

static void add_pair(struct buf *b, bool is_json, const char *key, const char *value)
{
	if (is_json) {
		buf_addf(b, ",\"%s\":", key);
		json_string_write_bytes(b, span_str(value));
		return;
	}
	buf_addf(b, " %s=", key);
	if (is_plain(value))
		buf_add_str(b, value);
	else
		json_string_write_bytes(b, span_str(value));
}

static void add_head(struct buf *b, bool is_json, const char *level, const char *area,
		     const char *text)
{
	if (is_json)
		buf_add_str(b, "{\"time\":\"");
	add_time(b);
	if (!is_json) {
		buf_addf(b, " %s %s: %s", level, area, text);
		return;
	}
	buf_add_char(b, '"');
	add_pair(b, is_json, "level", level);
	add_pair(b, is_json, "area", area);
	add_pair(b, is_json, "text", text);
}

void daemon_log_line(const struct daemon_log *j, enum daemon_log_level level,
		     const char *const *words)
{
	struct buf line = BUF_INIT(LIMIT_LOG_LINE_BYTES), pair = BUF_INIT(LIMIT_LOG_LINE_BYTES);
	int r;

	add_head(&line, j->is_json, level_names[level], words[0], words[1]);
	for (const char *const *at = words + 2; *at != NULL; at += 2) {
		assert(at[1] != NULL);
		buf_reset(&pair);
		add_pair(&pair, j->is_json, at[0], at[1]);
		/* Reserve two bytes for the end of the line. */
		if (buf_error(&pair) == 0 && pair.size + 2 <= buf_left(&line))
			buf_add(&line, buf_span(&pair));
	}
	buf_add_str(&line, j->is_json ? "}\n" : "\n");
	buf_release(&pair);
	r = j->is_json ? terminal_forward(STDERR_FILENO, buf_span(&line))
		       : terminal_write(STDERR_FILENO, buf_span(&line));
	if (r < 0)
		buf_reset(&line); /* the error cannot be reported */
	buf_release(&line);
}
