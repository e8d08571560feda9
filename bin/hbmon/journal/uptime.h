/*
 * The journal's record of when the monitor itself was running, so that reports and the status page
 * can exclude the time during which it was stopped or suspended.
 *
 * The monitor writes an uptime line at start-up, every UPTIME_MARK_MS, and at shutdown. Each line
 * holds the start and the end of the period just before it in which the monitor was not running.
 * Usually the monitor has been running all along, and that period is empty.
 */
#ifndef HBMON_JOURNAL_UPTIME_H
#define HBMON_JOURNAL_UPTIME_H

#include <stdint.h>

#include "base/span.h"

enum {
	UPTIME_MARK_MS = 30000,
	UPTIME_LINE_BYTES = 48
};

/* A period, in Unix time, during which the monitor was not running. It was running at to_ms. */
struct uptime_gap {
	uint64_t from_ms, to_ms;
};

/* Return whether a monitor that last ran at running_ms has certainly missed a mark by now_ms. */
bool uptime_is_overdue(uint64_t running_ms, uint64_t now_ms);

/* Format a line of the journal in the buffer, and return it. */
struct span uptime_format(struct uptime_gap gap, char line[static UPTIME_LINE_BYTES]);

/* Parse the result of uptime_format. Return false for any other line. */
bool uptime_parse(struct span line, struct uptime_gap *out);

#endif
