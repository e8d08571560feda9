/*
 * Describes incidents and notifications in English, for a reader who does not know hbmon's terms.
 */
#ifndef HBMON_NOTIFY_WORDING_H
#define HBMON_NOTIFY_WORDING_H

#include "base/buf.h"
#include "bin/hbmon/notify/notification.h"

enum {
	WORDING_SUMMARY_BYTES = 200,
	WORDING_TEXT_BYTES = 3000, /* fits in a message of ntfy or Slack */
	WORDING_OUTPUT_BYTES = 1000 /* the end of an incident's output that is passed on */
};

/* The properties of a notification as a whole. */
struct wording_totals {
	enum severity severity; /* the highest */
	uint64_t started_ms, ended_ms; /* the earliest start and the latest end */
	bool is_retired; /* some subject is no longer monitored, and may still be failing */
};

/* Compute the totals of n. */
struct wording_totals wording_totals(const struct notification *n);

/* Append one line of at most WORDING_SUMMARY_BYTES, without a newline. */
void wording_add_summary(struct buf *out, const struct notification *n);

/* Append at most WORDING_TEXT_BYTES of lines. Incidents that do not fit are counted. */
void wording_add_text(struct buf *out, const struct notification *n);

/* Append a clause such as "sender web1 is down" or "job backup was failing for 3m 0s". */
void wording_add_clause(struct buf *out, const struct incident *i, bool is_resolved);

/* Append the cause, such as "its heartbeats stopped". */
void wording_add_cause(struct buf *out, const struct incident *i);

/* Return whether the output is a reason that the monitor wrote, which then serves as the cause. */
bool wording_has_reason(const struct incident *i);

/* Append the component at fault, such as "the host". */
void wording_add_blame(struct buf *out, const char *blame);

/* Append a time such as "2026-12-26 02:30:07 UTC". */
void wording_add_time(struct buf *out, uint64_t wall_ms);

/* Append the time between two points in its two largest units, such as "3h 12m". */
void wording_add_duration(struct buf *out, uint64_t started_ms, uint64_t ended_ms);

/* Append the query parameter that selects a subject's page, such as "job=backup". */
void wording_add_parameter(struct buf *out, enum subject_type type, const char *name);

/* If n has a page_url, append prefix and the URL of i's subject, or for NULL of the overview. */
void wording_add_link(struct buf *out, const char *prefix, const struct notification *n,
		      const struct incident *i);

/* Return the first or the last bytes_max bytes of text, or fewer to keep UTF-8 characters whole. */
struct span wording_head(struct span text, size_t bytes_max);
struct span wording_tail(struct span text, size_t bytes_max);

#endif
