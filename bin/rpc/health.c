/*
 * hbmon status is asked, whose lines begin with a name and a state.
 */
#include "health.h"

#include <string.h>

#include "base/buf.h"
#include "base/mem.h"
#include "os/log.h"
#include "rpc/run_tool.h"

#include "base/banned.h"

enum {
	MONITOR_MS = 500
};

/* "web1" is the host of "web1:7070". */
static bool is_of(struct span name, struct span address)
{
	return span_starts(address, name) &&
	       (address.len == name.len || address.data[name.len] == ':');
}

static bool is_down(struct span answer, struct span address)
{
	struct span line, name, state;

	while (answer.len > 0 && span_cut(&answer, '\n', &line))
		if (span_cut(&line, '\t', &name) && span_cut(&line, '\t', &state) &&
		    span_equal(state, SPAN_LITERAL("down")) && is_of(name, address))
			return true;
	return false;
}

void health_sort(struct targets *t, const char *monitor)
{
	struct call_client **sorted = mem_zalloc(t->count, sizeof(sorted[0]));
	const char *const status[] = { "hbmon", "status", "--listen", monitor, NULL };
	struct buf answer = BUF_INIT(LIMIT_RECORD_BYTES);
	size_t used = 0;

	if (!ask_tool(status, targets_time_slice(t, MONITOR_MS), &answer))
		log_warning("--monitor %s: does not answer", monitor);
	else if (buf_error(&answer) < 0)
		log_warning("--monitor %s: answers with more than %d bytes; the rest is ignored",
			    monitor, LIMIT_RECORD_BYTES);
	for (int wanted = 0; wanted < 2; wanted++)
		for (size_t i = 0; i < t->count; i++)
			if (is_down(buf_span(&answer), span_str(call_client_address(t->all[i]))) ==
			    (wanted == 1))
				sorted[used++] = t->all[i];
	memcpy(t->all, sorted, t->count * sizeof(sorted[0]));
	mem_free(sorted);
	buf_release(&answer);
}
