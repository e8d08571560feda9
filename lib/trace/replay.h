/*
 * Replays a trace (trace/trace.h): feeds the recorded events to a new core and compares the effects
 * of each step with the recorded digest.
 *
 *	replay_open(&r, "trace", &err);
 *	while ((found = replay_next(r, &event, &err)) > 0 && replay_step(r) != REPLAY_DIFFERS)
 *		...
 *	replay_close(r);
 */
#ifndef TRACE_REPLAY_H
#define TRACE_REPLAY_H

#include <stdint.h>

#include "base/err.h"
#include "trace/format.h"

struct replay;

/*
 * Open a trace and create its core. Return 0, -EBADMSG if the file is not a trace or its first
 * block is corrupt, -ENOTSUP if the protocol or its configuration is unsupported, or another
 * negative errno.
 */
int replay_open(struct replay **out, const char *path, struct err *err)
	__attribute__((warn_unused_result));
void replay_close(struct replay *r); /* r may be NULL */

/* Return the trace's boot record or protocol, valid until replay_close. */
const struct trace_boot *replay_boot(const struct replay *r);
const struct core_ops *replay_ops(const struct replay *r);

/*
 * Read the next event, which is valid until the next call, and return 1. Return 0 at the end of the
 * trace, even if the last block is truncated, -EBADMSG if the trace is corrupt, or another negative
 * errno.
 */
int replay_next(struct replay *r, const struct core_event **out, struct err *err)
	__attribute__((warn_unused_result));

enum replay_verdict {
	REPLAY_SAME,
	REPLAY_DIFFERS,
	REPLAY_UNRECORDED /* no digest: the member terminated during this event */
};

/*
 * Step the core with the event last read, and compare the effects. An assertion that failed during
 * the recording fails again.
 */
enum replay_verdict replay_step(struct replay *r);

/* Return the effects of the last step, which are valid until the next replay_next. */
const struct core_out *replay_out(const struct replay *r);

#endif
