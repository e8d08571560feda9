/*
 * Explains the present health of a subject, for the status page and `hbmon status`.
 *
 * A subject's last event says why its state began, and a job's last finished run may be older than
 * its failure. Neither need explain what is wrong now, so this module selects the evidence that
 * does.
 */
#ifndef HBMON_STATUS_STATUS_REASON_H
#define HBMON_STATUS_STATUS_REASON_H

#include "base/buf.h"
#include "bin/hbmon/status/status_source.h"

/*
 * Append one line that says why a subject is down, suspect or degraded, and what is at fault, or
 * how the latest run of a job has failed before its deadline. Append nothing if the subject works,
 * or if the reason is unknown. The text is printable, but not escaped for HTML.
 */
void status_reason_add(const struct status_entry *entry, const struct status_details *details,
		       struct buf *out);

/* Append the cause of an incident and what is at fault, in the words of an alert. */
void status_reason_add_incident(const struct incident *incident, struct buf *out);

/* Return the output that belongs to a subject's present state, unless the reason includes it. */
struct span status_reason_output(const struct status_entry *entry,
				 const struct status_details *details);

/*
 * Return whether a job's state is due to a run that has not ended or started, such as a hung one.
 */
bool status_reason_is_unfinished_run(const struct status_entry *entry);

/*
 * Append text without the terminal's color codes, which are in the form that printable_copy writes.
 */
void status_reason_add_uncolored(struct span text, struct buf *out);

#endif
