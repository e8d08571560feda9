/*
 * Events of the consensus core and what comes of them in words, for people who read a trace.
 */
#ifndef PAXOSCTL_OFFLINE_REPLAY_TEXT_H
#define PAXOSCTL_OFFLINE_REPLAY_TEXT_H

#include "base/buf.h"
#include "trace/format.h"

/* Who tells: names of members, and the words of the protocol. */
struct replay_words {
	const struct core_ops *ops;
	const struct cluster_members *members;
};

/* Each appends one line without a newline. */
void replay_put_boot(struct buf *b, const struct trace_boot *boot);
void replay_put_event(struct buf *b, const struct replay_words *words, const struct core_event *e);
void replay_put_effect(struct buf *b, const struct replay_words *words,
		       const struct core_effect *e);

#endif
