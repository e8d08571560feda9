/*
 * Diagnostics on stderr, in the form "tool: what: why". Standard output is reserved for results.
 * Each message is written with a single write, so messages from concurrent processes do not
 * interleave.
 *
 * Control characters are escaped, URLs pass through redact_urls, and a message is truncated to
 * LIMIT_LOG_LINE_BYTES.
 *
 * A message may end in "; hint: REMEDY", also through the text of a struct err. That part is
 * written on a second line, as "hint: REMEDY". A message that starts with "hint: " is written in
 * that form too.
 *
 * The tool's name is process-wide and set once, in main.
 */
#ifndef OS_LOG_H
#define OS_LOG_H

#include <stdbool.h>

#include "base/span.h"

/*
 * Set the name that prefixes every message. The string must remain valid until the process exits.
 */
void log_open(const char *tool);

/* A message for a log_sink. URLs are already redacted, but control characters are not escaped. */
struct log_message {
	const char *tool, *text;
	const char *hint; /* the remedy, without "hint: "; or NULL */
	bool is_error; /* otherwise it is a warning */
};

typedef void log_sink(const void *arg, const struct log_message *message);

/*
 * Pass errors and warnings to sink instead of writing them, and discard progress lines. sink runs
 * in the thread that reports the message. arg must remain valid until the next call, which
 * restores the default if sink is NULL.
 */
void log_redirect(log_sink *sink, const void *arg);

/* Report a failure, or anything else that affects the exit status. */
void log_error(const char *format, ...) __attribute__((format(printf, 1, 2)));

/* Report a condition that does not invalidate the result, as "tool: warning: ...". */
void log_warning(const char *format, ...) __attribute__((format(printf, 1, 2)));

/*
 * Warn if standard input is a terminal. Call this before reading it, because the tool would
 * otherwise appear to hang.
 */
void log_if_stdin_is_terminal(void);

/*
 * Show a progress line, truncated to the width of the terminal. The next message erases it, as does
 * os/out output to a terminal. It is skipped while that output ends in an incomplete line. The line
 * is written even if stderr is not a terminal, so the caller must check that.
 */
void log_progress(const char *format, ...) __attribute__((format(printf, 1, 2)));

/* Erase the progress line if one is displayed. */
void log_progress_end(void);

/*
 * Write non-empty output to a terminal, escaping control characters and first erasing any progress
 * line. Return 0 or a negative errno. Only os/out calls this.
 */
int log_answer(int fd, struct span text) __attribute__((warn_unused_result));

#endif
