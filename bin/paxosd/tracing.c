/*
 * Opens the trace and logs its start and end.
 */
#include "tracing.h"

#include "base/abort_hook.h"

#include "base/banned.h"

enum {
	TRACE_BYTES = 1 << 30
};

struct trace *tracing_start(const struct run_config *config, struct loop *loop,
			    const struct daemon_log *log)
{
	uint64_t bytes = config->trace_bytes == 0 ? TRACE_BYTES : config->trace_bytes;
	struct trace *trace;
	struct err err;

	if (config->trace == NULL)
		return NULL;
	if (trace_open(&trace, loop, config->trace, bytes, &err) < 0) {
		DAEMON_LOG(log, WARNING, "trace", "cannot start tracing", "why", err.text);
		return NULL;
	}
	abort_hook_set(trace_save, trace);
	DAEMON_LOG(log, INFO, "trace", "begins", "file", trace_path(trace));
	return trace;
}

void tracing_report_end(const struct trace *trace, bool *was_reported, const struct daemon_log *log)
{
	if (trace == NULL || *was_reported || trace_ended(trace) == NULL)
		return;
	*was_reported = true;
	DAEMON_LOG(log, WARNING, "trace", "ends", "file", trace_path(trace), "why",
		   trace_ended(trace));
}
