/*
 * What a tool says to people, on stderr: "tool: what: why", one line a message. stdout belongs to
 * the answer. A line is written with one write, so that parallel processes do not mix theirs.
 *
 * A message may end in "; hint: REMEDY", also through the text of a struct err. That part is
 * written on a second line, as "hint: REMEDY".
 *
 * The tool's name is process-wide and set once, in main.
 */
#ifndef OS_LOG_H
#define OS_LOG_H

#include "base/span.h"

/* Name before every line; the string must live as long as the process. */
void log_open(const char *tool);

/* A failure, or anything that changes the exit code. */
void log_error(const char *format, ...) __attribute__((format(printf, 1, 2)));

/* Something that the user should know though the answer stands: "tool: warning: ...". */
void log_warning(const char *format, ...) __attribute__((format(printf, 1, 2)));

/*
 * For who is about to read standard input: where that is a terminal, says so, since the tool would
 * seem to hang.
 */
void log_if_stdin_is_terminal(void);

/*
 * A line that may be drawn over: progress. It is cut to the width of the terminal, and erased by
 * the next line of any kind, the answer's included.
 */
void log_progress(const char *format, ...) __attribute__((format(printf, 1, 2)));

/* Erases a progress line that is still there. */
void log_progress_end(void);

/* For os/out: writes a part of the answer to a terminal, where progress may be shown too. */
int log_answer(int fd, struct span text) __attribute__((warn_unused_result));

#endif
