/*
 * Records the history that the status page shows: the health of each subject (such as a sender, job
 * or probe) during the last 30 days, and the periods in which the monitor was not running.
 *
 * A subject's history is a list of at most TIMELINE_SEGMENTS_MAX periods, called segments. When the
 * list is full, two adjacent segments are merged, preferably old and short ones. The merged segment
 * keeps the total uptime and downtime of both, and the more urgent health. A failure is thus never
 * lost, but its time becomes less exact.
 */
#ifndef HBMON_STATUS_TIMELINE_H
#define HBMON_STATUS_TIMELINE_H

#include "bin/hbmon/event/health.h"

struct timeline;

#define TIMELINE_MS (30 * UINT64_C(86400000))

enum {
	TIMELINE_SEGMENTS_MAX = 128,
	/* Once all lists together have this capacity, they grow only to TIMELINE_SEGMENTS_MIN. */
	TIMELINE_SEGMENTS_TOTAL = 1 << 18,
	TIMELINE_SEGMENTS_MIN = 4,
	TIMELINE_CELLS = 60
};

/* A period, in Unix time. Its length must be a positive multiple of TIMELINE_CELLS. */
struct timeline_period {
	uint64_t from_ms, to_ms;
};

/* The history of one or more subjects during a period. */
struct timeline_summary {
	uint64_t up_ms, down_ms;
	/*
	 * The most urgent health in each of the period's equal parts, or HEALTH_UNKNOWN if there is
	 * no data. A part that the monitor has mostly missed is never HEALTH_UP.
	 */
	enum health cells[TIMELINE_CELLS];
};

/* Create an empty timeline. */
struct timeline *timeline_new(void);

/* Free the timeline, which may be NULL. */
void timeline_free(struct timeline *t);

/* Record a state change event. An event that forgets a subject also discards its history. */
void timeline_add(struct timeline *t, const struct event *e);

/* Record that the monitor was not running during a period. Add gaps in order. */
void timeline_add_gap(struct timeline *t, uint64_t from_ms, uint64_t to_ms);

/* Return the history of a subject during a period that ends now. */
struct timeline_summary timeline_summarize(const struct timeline *t, const char *name,
					   enum subject_type type, struct timeline_period period);

/*
 * Return how long a subject was up between the outages of an incident that lasted from from_ms to
 * to_ms. This is 0 unless the subject was flapping, and omits time that merging has made uncertain.
 */
uint64_t timeline_flapping_up_ms(const struct timeline *t, const char *name, enum subject_type type,
				 uint64_t from_ms, uint64_t to_ms);

/* Return a summary without any data. */
struct timeline_summary timeline_summary_empty(void);

/* Add another subject's history of the same period to a summary. */
void timeline_summary_add(struct timeline_summary *sum, const struct timeline_summary *other);

/*
 * Return the availability in percent, rounded down to a multiple of 1 / steps so that any downtime
 * shows. The summary must have some uptime or downtime.
 */
double timeline_summary_percent(const struct timeline_summary *s, unsigned steps);

typedef void timeline_line_fn(void *arg, struct span line);

/* Encode the timeline as lines without newlines, and call each for every line. */
void timeline_save(const struct timeline *t, timeline_line_fn *each, void *arg);

/* Replace one history with a line from timeline_save. Return false if the line is malformed. */
bool timeline_restore(struct timeline *t, struct span line);

#endif
