/*
 * Writes the debugging trace that a user turns on with the environment variable HOLDFAST_TRACE, one
 * line for each event.
 *
 * Users attach traces to bug reports, so a trace must contain no secrets. Pass only numbers,
 * constants, addresses and names, including the names of keys. Never pass a command's argument, a
 * stored value, a whole URL or the text of a struct err.
 *
 * Control characters are escaped. A line that cannot be written immediately is dropped.
 */
#ifndef CLI_TRACE_H
#define CLI_TRACE_H

#include "base/span.h"

/* Read the variable, and warn if it is unusable. Call this once. `tool` must remain valid. */
void trace_open(const char *tool);

/* Log an event whose control characters are not escaped yet. It runs in any thread. */
typedef void trace_sink(const char *text);

/*
 * Pass events to sink instead of standard error; a trace file is unaffected. Also hide the
 * variables from child processes, whose output may reach a caller.
 */
void trace_enter_daemon(trace_sink *sink);

/* Keep the file open from now on. Call this before the process loses the right to open it. */
void trace_keep_open(void);

/* Write "EVENT NAME=VALUE...". The arguments are evaluated only if the trace is on. */
#define TRACE(...) (trace_is_on() ? trace_write(__VA_ARGS__) : (void)0)
bool trace_is_on(void);
void trace_write(const char *format, ...) __attribute__((format(printf, 1, 2)));

/* Trace the name of a program if it exists. Any other word may be a misplaced secret. */
void trace_program(const char *event, const char *name);

/*
 * Return whether the name of a host, socket or database has only letters, digits and "-._/". Any
 * other name may have swallowed a secret, as the host in "host= password=SECRET" does.
 */
bool trace_is_plain(struct span name);

/* Return a host or socket if it is plain or an IPv6 address, "" for NULL, and otherwise "***". */
const char *trace_host(const char *name);

#endif
