/*
 * Formats and parses the journal lines that record when the monitor was not running.
 *
 * A line is "UFROM<tab>TO", with times in milliseconds.
 */
#include "bin/hbmon/journal/uptime.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/num.h"

#include "base/banned.h"

bool uptime_is_overdue(uint64_t running_ms, uint64_t now_ms)
{
	return now_ms > running_ms && now_ms - running_ms > 2 * UPTIME_MARK_MS;
}

struct span uptime_format(struct uptime_gap gap, char line[static UPTIME_LINE_BYTES])
{
	(void)snprintf(line, UPTIME_LINE_BYTES, "U%" PRIu64 "\t%" PRIu64, gap.from_ms, gap.to_ms);
	return span_str(line);
}

bool uptime_parse(struct span line, struct uptime_gap *out)
{
	struct uptime_gap gap;
	struct span from;

	if (!span_starts(line, SPAN_LITERAL("U")) || !span_cut(&line, '\t', &from) ||
	    num_parse(span_from(from, 1), 0, UINT64_MAX, &gap.from_ms) < 0 ||
	    num_parse(line, gap.from_ms, UINT64_MAX, &gap.to_ms) < 0)
		return false;
	*out = gap;
	return true;
}
