/*
 * Formats the events and effects of the consensus core as human-readable text.
 */
#ifndef PAXOSCTL_OFFLINE_REPLAY_TEXT_H
#define PAXOSCTL_OFFLINE_REPLAY_TEXT_H

#include "base/buf.h"
#include "trace/format.h"

/* The protocol, which describes its messages, and the members, which supply names. */
struct replay_words {
	const struct core_ops *ops;
	const struct cluster_members *members;
};

/* Append a one-line description to b, without a newline. */
void replay_put_boot(struct buf *b, const struct trace_boot *boot);
void replay_put_event(struct buf *b, const struct replay_words *words, const struct core_event *e);
void replay_put_effect(struct buf *b, const struct replay_words *words,
		       const struct core_effect *e);

#endif
