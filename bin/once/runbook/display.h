/*
 * The lines that show the progress of a runbook, on standard error. They are the same in a log as
 * on a terminal, except for color. While a command runs, they take their place in its output, so
 * they appear in order, and a stalled reader cannot delay the renewal of the lease.
 */
#ifndef ONCE_RUNBOOK_DISPLAY_H
#define ONCE_RUNBOOK_DISPLAY_H

#include "bin/once/shared/command.h"

enum display_kind {
	DISPLAY_RUN, /* "once:" */
	DISPLAY_HINT,
	DISPLAY_START,
	DISPLAY_UNDO,
	DISPLAY_SKIPPED,
	DISPLAY_OK,
	DISPLAY_FAILED /* the only kind that --quiet shows */
};

struct display {
	struct command *command; /* whose output the lines join */
	bool is_quiet;
	bool is_open, has_color; /* private */
};

/* Pass this process's errors and warnings through d too, until display_close. */
void display_open(struct display *d);
void display_close(struct display *d);

void display_line(const struct display *d, enum display_kind kind, const char *format, ...)
	__attribute__((format(printf, 3, 4)));

#endif
