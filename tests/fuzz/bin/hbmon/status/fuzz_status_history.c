/*
 * Fuzzes the query string of the status page, and the stored history that the query selects from.
 * The input is a query followed by lines of history.
 */
#include "bin/hbmon/journal/uptime.h"
#include "bin/hbmon/probe/probe_history.h"
#include "bin/hbmon/status/status_view.h"

#include "fuzz/fuzz.h"

static void restore(void *arg, struct span line)
{
	fuzz_require(timeline_restore(arg, line));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const uint64_t now_ms = 1798000000000;
	struct span rest = span_of(data, size), line;
	struct timeline *t, *copy;
	struct status_query query;
	struct uptime_gap gap;
	struct probe_history checks = { .unsaved.checks = 0 };
	struct probe_record record;

	if (!span_cut(&rest, '\n', &line) || !status_query_parse(line, &query))
		return 0;
	fuzz_require(query.group[0] == '\0' || heartbeat_name_is_valid(span_str(query.group)));
	fuzz_require(query.subject[0] == '\0' || heartbeat_name_is_valid(span_str(query.subject)));
	t = timeline_new();
	copy = timeline_new();
	while (span_cut(&rest, '\n', &line))
		if (uptime_parse(line, &gap))
			timeline_add_gap(t, gap.from_ms, gap.to_ms);
		else if (probe_history_parse(line, &record))
			probe_history_restore(&checks, &record);
		else
			(void)timeline_restore(t, line);
	timeline_save(t, restore, copy);
	(void)timeline_summarize(copy, query.group, SUBJECT_SENDER,
				 (struct timeline_period){ now_ms - query.range->ms, now_ms });
	timeline_free(copy);
	timeline_free(t);
	return 0;
}
