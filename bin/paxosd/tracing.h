/*
 * The trace of a member, as --trace asks for it. A member is worth more than its trace: what stands
 * in the way is told, and it goes on without.
 */
#ifndef PAXOSD_TRACING_H
#define PAXOSD_TRACING_H

#include "daemon/log.h"
#include "net/loop.h"
#include "trace/trace.h"
#include "run.h"

/* NULL: there is none. */
struct trace *tracing_start(const struct run_config *config, struct loop *loop,
			    const struct daemon_log *log);

/* Tells once that the trace has ended before its member. */
void tracing_report_end(const struct trace *trace, bool *was_reported,
			const struct daemon_log *log);

#endif
