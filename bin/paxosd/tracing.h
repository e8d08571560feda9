/*
 * Implements --trace. A tracing failure is logged and never stops the member.
 */
#ifndef PAXOSD_TRACING_H
#define PAXOSD_TRACING_H

#include "daemon/log.h"
#include "net/loop.h"
#include "trace/trace.h"
#include "run.h"

/*
 * Open the trace. Return NULL if tracing is off or failed; otherwise the trace is also registered
 * with abort_hook_set, and the caller clears that hook before calling trace_close.
 */
struct trace *tracing_start(const struct run_config *config, struct loop *loop,
			    const struct daemon_log *log);

/* Log once if the trace has ended early. *was_reported must start out false. trace may be NULL. */
void tracing_report_end(const struct trace *trace, bool *was_reported,
			const struct daemon_log *log);

#endif
