/*
 * Formats a daemon's events as lines of text or JSON, and writes them to its log.
 *
 * Each line is assembled first and then written with a single write of at most PIPE_BUF bytes, so
 * that lines from several threads or daemons do not interleave. Write errors are ignored, because
 * there is nowhere else to report them.
 */
#define BANNED_HOME_OF_ENVIRONMENT
#include "daemon/log.h"

#include <limits.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <syslog.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/buf.h"
#include "base/limit.h"
#include "base/num.h"
#include "base/printable.h"
#include "base/redact.h"
#include "base/utf8.h"
#include "cli/trace.h"
#include "codec/json/json_string.h"
#include "codec/json/json_write.h"
#include "os/clock.h"
#include "os/fd.h"
#include "os/log.h"
#include "os/log_queue.h"
#include "os/terminal.h"

#include "base/banned.h"

static_assert(LIMIT_LOG_LINE_BYTES <= PIPE_BUF, "a write of one line is atomic");

enum {
	LINE_END_BYTES = 2, /* for "}" and the newline */
	TEXT_BYTES_MAX = LIMIT_LOG_LINE_BYTES - 256 /* leaves room for the time, level and area */
};

static const struct {
	const char *name;
	int priority;
} levels[] = {
	[DAEMON_LOG_INFO] = { "info", LOG_INFO },
	[DAEMON_LOG_WARNING] = { "warning", LOG_WARNING },
	[DAEMON_LOG_ERROR] = { "error", LOG_ERR },
};

/* Every possible log, by is_json and is_journal, for os/log to refer to until the process exits. */
static const struct daemon_log styles[2][2] = {
	{ { false, false }, { false, true } },
	{ { true, false }, { true, true } },
};
static const struct daemon_log *_Atomic current_style;

/*
 * Return whether standard error is the stream that JOURNAL_STREAM names. The variable alone proves
 * nothing, because a process inherits it even if its output is redirected (systemd.exec(5)).
 */
static bool is_stderr_journal(void)
{
	const char *stream = getenv("JOURNAL_STREAM");
	char ours[2 * NUM_TEXT_BYTES];
	struct stat st;

	if (stream == NULL || fd_stat(STDERR_FILENO, &st) < 0)
		return false;
	(void)snprintf(ours, sizeof(ours), "%ju:%ju", (uintmax_t)st.st_dev, (uintmax_t)st.st_ino);
	return strcmp(stream, ours) == 0;
}

static void log_library_message(const void *log, const struct log_message *m)
{
	const char *text = m->text[0] == '\0' ? "advice" : m->text; /* every event has a name */
	const char *words[] = { m->tool, text, "hint", m->hint == NULL ? "" : m->hint, NULL };

	daemon_log_line(log, m->is_error ? DAEMON_LOG_ERROR : DAEMON_LOG_WARNING, words);
}

/* Append a JSON string. Invalid UTF-8 is replaced, because a log collector would reject it. */
static void add_json_string(struct buf *b, struct span text)
{
	if (utf8_is_valid(text))
		json_string_write_bytes(b, text);
	else
		json_string_write(b, text);
}

static bool needs_quotes(const char *text)
{
	for (const char *c = text; *c != '\0'; c++)
		if ((unsigned char)*c <= 0x20 || *c == 0x7f || *c == '"' || *c == '\\')
			return true;
	return *text == '\0';
}

/*
 * Append an encoded field, printably. JSON doubles the backslash in the shell's '\'', which would
 * unquote the rest of a pasted word, so that apostrophe is written as a JSON escape.
 */
static void add_printable_field(struct buf *out, struct span field)
{
	const struct span apostrophe = SPAN_LITERAL("'\\\\''");
	const char *at;

	while (field.len > 0 &&
	       (at = memmem(field.data, field.len, apostrophe.data, apostrophe.len)) != NULL) {
		size_t size = (size_t)(at - field.data);

		printable_add_message(out, span_of(field.data, size));
		buf_add_str(out, "'\\\\\\u0027'");
		field = span_from(field, size + apostrophe.len);
	}
	printable_add_message(out, field);
}

/* Append a key and its value, with passwords in URLs hidden. Omit a field that does not fit. */
static void add_field(struct buf *line, bool is_json, const char *key, const char *value)
{
	struct buf field = BUF_INIT(LIMIT_LOG_LINE_BYTES), escaped = BUF_INIT(LIMIT_LOG_LINE_BYTES);
	struct json_write j = json_continue(&field, JSON_STYLE_BYTES);
	char redacted[LIMIT_LOG_LINE_BYTES];

	(void)redact_format(redacted, sizeof(redacted), "%s", value);
	if (is_json)
		json_key(&j, key);
	else
		buf_addf(&field, " %s=", key);
	if (is_json || needs_quotes(redacted))
		add_json_string(&field, span_str(redacted));
	else
		buf_add_str(&field, redacted);
	/* A text log may be read on a terminal, so its fields must also be printable. */
	if (is_json)
		buf_add(&escaped, buf_span(&field));
	else
		add_printable_field(&escaped, buf_span(&field));
	if (buf_error(&field) == 0 && buf_error(&escaped) == 0 &&
	    escaped.size + LINE_END_BYTES <= buf_left(line))
		buf_add(line, buf_span(&escaped));
	buf_release(&field);
	buf_release(&escaped);
}

/* Append the text of an event. A message from os/log can be too long, and is then truncated. */
static void add_text(struct buf *line, bool is_json, struct span text)
{
	struct buf escaped = BUF_INIT(TEXT_BYTES_MAX);

	do {
		buf_reset(&escaped);
		if (is_json)
			add_json_string(&escaped, text);
		else
			printable_add_message(&escaped, text);
		text.len /= 2; /* for the next attempt, if the escaped text has not fit */
	} while (buf_error(&escaped) < 0);
	buf_add(line, buf_span(&escaped));
	buf_release(&escaped);
}

/*
 * Format an event as a complete line. words holds the area, the text, alternating keys and values,
 * and NULL. For journald, the line starts with its priority and has no time.
 */
static void add_event(struct buf *line, const struct daemon_log *log, enum daemon_log_level level,
		      const char *const *words)
{
	struct json_write j = json_writer(line, JSON_STYLE_BYTES);
	bool is_json = log->is_json;
	char time[CLOCK_TEXT_BYTES];

	if (log->is_journal)
		buf_addf(line, "<%d>", levels[level].priority);
	if (is_json) {
		json_begin_object(&j, NULL);
		if (!log->is_journal)
			json_raw_text(&j, "time", span_str(clock_text(clock_wall_ms(), time)));
		json_text(&j, "level", span_str(levels[level].name));
		json_text(&j, "area", span_str(words[0]));
		json_key(&j, "text");
	} else {
		if (!log->is_journal)
			buf_addf(line, "%s ", clock_text(clock_wall_ms(), time));
		buf_addf(line, "%s %s: ", levels[level].name, words[0]);
	}
	add_text(line, is_json, span_str(words[1]));
	for (const char *const *pair = words + 2; *pair != NULL; pair += 2) {
		assert(pair[1] != NULL);
		if (pair[1][0] == '\0' && strcmp(pair[0], "hint") == 0)
			continue; /* an empty hint is omitted */
		add_field(line, is_json, pair[0], pair[1]);
	}
	if (is_json)
		json_end_object(&j);
	buf_add_char(line, '\n');
}

void daemon_log_line(const struct daemon_log *log, enum daemon_log_level level,
		     const char *const *words)
{
	struct buf line = BUF_INIT(LIMIT_LOG_LINE_BYTES);

	add_event(&line, log, level, words);
	if (!log_queue_write(buf_span(&line), level == DAEMON_LOG_ERROR))
		(void)terminal_forward(STDERR_FILENO, buf_span(&line));
	buf_release(&line);
}

static void add_drop_notice(struct buf *line, uint64_t dropped)
{
	char count[NUM_TEXT_BYTES];
	const char *words[] = { "log", "lines were dropped", "count", count, NULL };

	count[num_put(dropped, count)] = '\0';
	add_event(line, current_style, DAEMON_LOG_WARNING, words);
}

static void log_trace_event(const char *text)
{
	DAEMON_LOG(current_style, INFO, "trace", text);
}

void daemon_log_open(struct daemon_log *log, enum daemon_log_format format)
{
	bool is_json = format == DAEMON_LOG_JSON, is_journal = is_stderr_journal();

	log->is_json = is_json;
	log->is_journal = is_journal;
	current_style = &styles[is_json][is_journal];
	trace_enter_daemon(log_trace_event);
	log_redirect(log_library_message, current_style);
	log_queue_open(add_drop_notice);
}
