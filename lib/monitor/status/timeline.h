/*
 * Records the state changes of each sender and job during the last hour, for the status page. Only
 * the newest TIMELINE_MAX changes of each subject are kept.
 */
#ifndef MONITOR_STATUS_TIMELINE_H
#define MONITOR_STATUS_TIMELINE_H

#include "monitor/event/event.h"

struct timeline;

enum {
	TIMELINE_MS = 3600000,
	TIMELINE_MAX = 128
};

/* A state, and the Unix time at which it began. */
struct timeline_change {
	uint64_t time_ms;
	enum peer_state state;
	bool is_maintained;
};

struct timeline *timeline_new(void);

/* Free the timeline, which may be NULL. */
void timeline_free(struct timeline *t);

/* Record a state change event. Events must be added in order. */
void timeline_add(struct timeline *t, const struct event *e);

/*
 * Return a subject's changes, oldest first, or NULL if it is unknown. The first may be more than an
 * hour old. The array is valid until the next timeline_add.
 */
const struct timeline_change *timeline_changes(const struct timeline *t, struct span name,
					       enum subject_type type, size_t *count_out);

#endif
