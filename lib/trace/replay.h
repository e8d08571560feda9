/*
 * Does again what a trace has (trace/trace.h): the same core, the same events, and what comes of
 * each compared with what came of it then.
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

/* -EBADMSG where it is no trace, or its start is damaged; -ENOTSUP for an unknown protocol. */
int replay_open(struct replay **out, const char *path, struct err *err)
	__attribute__((warn_unused_result));
void replay_close(struct replay *r); /* NULL is fine */

const struct trace_boot *replay_boot(const struct replay *r);
const struct core_ops *replay_ops(const struct replay *r);

/*
 * The next event, valid until the next call: 1. 0 at the end, also where the last write was cut
 * off; -EBADMSG for what is damaged.
 */
int replay_next(struct replay *r, const struct core_event **out, struct err *err)
	__attribute__((warn_unused_result));

enum replay_verdict {
	REPLAY_SAME,
	REPLAY_DIFFERS,
	REPLAY_UNRECORDED /* the trace does not tell: the member ended in this event */
};

/* Gives the event to the core. An assertion that failed then fails again. */
enum replay_verdict replay_step(struct replay *r);

/* What came of the last event. */
const struct core_out *replay_out(const struct replay *r);

#endif
