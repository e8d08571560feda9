/*
 * Records every event that enters the consensus core, so that a member's behavior can be reproduced
 * elsewhere with trace/replay. Each start writes a new file, subject to a limit on the total size.
 *
 *	trace_open(&t, loop, "trace", 1 << 30, &err); // "trace", or "trace.1" if that exists
 *	trace_boot(t, &boot);
 *	trace_event(t, &event);                       // before the step, which may crash
 *	ops->step(core, &event, &out);
 *	trace_effects(t, &out, ops->deadline(core));
 *	trace_turn(t);                                // once per loop iteration
 *
 * Records are buffered in memory and written by the thread pool without syncing. A member that is
 * killed loses about the last 100 ms; one that aborts should call trace_save. A write error ends
 * the trace but never stops the member.
 */
#ifndef TRACE_TRACE_H
#define TRACE_TRACE_H

#include <stdint.h>

#include "base/err.h"
#include "net/loop.h"
#include "trace/format.h"

struct trace;

/*
 * Create a trace file at path, or at the first unused path.N. bytes_max limits the total size of
 * this file and the earlier ones. Return 0, -ENOSPC if the earlier files have already reached the
 * limit, or another negative errno.
 */
int trace_open(struct trace **out, struct loop *loop, const char *path, uint64_t bytes_max,
	       struct err *err) __attribute__((warn_unused_result));

/* Write the buffered records and free the trace. The loop must have stopped. t may be NULL. */
void trace_close(struct trace *t);

const char *trace_path(const struct trace *t); /* including any .N suffix */

/* Record the core's parameters. Call this once, before any event. */
void trace_boot(struct trace *t, const struct trace_boot *boot);

/* Record an event before its step. If it would exceed the size limit, end the trace instead. */
void trace_event(struct trace *t, const struct core_event *event);

/* Record the digest of a step's effects and of the core's next deadline. */
void trace_effects(struct trace *t, const struct core_out *out, uint64_t deadline_ms);

/* Start a background write if enough data or time has accumulated. */
void trace_turn(struct trace *t);

/*
 * Write all buffered records synchronously and end the trace. This neither allocates nor locks, so
 * it is safe in an abort handler. trace may be NULL.
 */
void trace_save(void *trace);

/* Return the reason why the trace has ended, or NULL if it is still recording. */
const char *trace_ended(const struct trace *t);

#endif
