/*
 * The states of all senders and jobs in the last hour, for the status page. Each keeps at most
 * TIMELINE_MAX changes; of one that changes more often the oldest are forgotten.
 */
#ifndef MONITOR_STATUS_TIMELINE_H
#define MONITOR_STATUS_TIMELINE_H

#include "monitor/event/event.h"

struct timeline;

enum {
	TIMELINE_MS = 3600000,
	TIMELINE_MAX = 128
};

/* From this time on, since 1970. */
struct timeline_change {
	uint64_t time_ms;
	enum peer_state state;
	bool is_maintained;
};

struct timeline *timeline_new(void);

/* NULL is fine. */
void timeline_free(struct timeline *t);

/* Each event of a sender or job, in order. */
void timeline_add(struct timeline *t, const struct event *e);

/* The changes of one, oldest first; the first may be older than an hour. */
const struct timeline_change *timeline_changes(const struct timeline *t, struct span name,
					       bool is_job, size_t *count_out);

#endif
