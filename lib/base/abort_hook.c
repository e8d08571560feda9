/*
 * Prints the last message of a process that must exit immediately, as after a failed assertion. The
 * message goes to stderr, or to the output function that a daemon has installed.
 *
 * That function is kept in a global variable, because a failed assertion has no context object in
 * which to look it up.
 */
#include "base/abort_hook.h"

#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <unistd.h>

#include "base/limit.h"

#include "base/banned.h"

static void (*current_writer)(const char *line);

void abort_set_writer(void (*writer)(const char *line))
{
	current_writer = writer;
}

void abort_report(const char *format, ...)
{
	char line[LIMIT_LOG_LINE_BYTES];
	va_list args;

	va_start(args, format);
	(void)vsnprintf(line, sizeof(line), format, args);
	va_end(args);
	if (current_writer != NULL)
		current_writer(line);
	else
		dprintf(STDERR_FILENO, "%s", line);
}
