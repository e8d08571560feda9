/*
 * Describes a notification in English, for a reader who does not know hbmon's terms.
 */
#ifndef MONITOR_NOTIFY_WORDING_H
#define MONITOR_NOTIFY_WORDING_H

#include "base/buf.h"
#include "monitor/event/subject_labels.h"
#include "monitor/notify/notification.h"

enum {
	WORDING_SUMMARY_BYTES = 200,
	WORDING_TEXT_BYTES = 3000, /* fits in a message of ntfy or Slack */
	WORDING_OUTPUT_BYTES = 1000 /* the end of an incident's output that is passed on */
};

/* The properties of a notification as a whole. */
struct wording_totals {
	enum severity severity; /* the highest */
	uint64_t started_ms, ended_ms; /* the earliest start and the latest end */
	bool is_retired; /* no subject is monitored any longer */
};

/* Compute the totals of n. */
struct wording_totals wording_totals(const struct notification *n);

/* Append one line of at most WORDING_SUMMARY_BYTES, without a newline. */
void wording_add_summary(struct buf *out, const struct notification *n);

/* Append at most WORDING_TEXT_BYTES of lines. Incidents that do not fit are counted. */
void wording_add_text(struct buf *out, const struct notification *n);

/* Return the first or the last bytes_max bytes of text, or fewer to keep UTF-8 characters whole. */
struct span wording_head(struct span text, size_t bytes_max);
struct span wording_tail(struct span text, size_t bytes_max);

#endif
