/*
 * Writes the pieces of HTML that all parts of the status page share. All text is escaped.
 */
#ifndef HBMON_STATUS_STATUS_HTML_H
#define HBMON_STATUS_STATUS_HTML_H

#include "base/buf.h"
#include "bin/hbmon/event/incident.h"

#define DOT " \xc2\xb7 " /* a middle dot, which separates the items of a line */
#define EN_DASH "\xe2\x80\x93"

/* Append text. */
void status_html_add_text(struct buf *out, const char *text);

/* Append the markup in prefix and then the text, unless the text stands for no value. */
void status_html_add_optional(struct buf *out, const char *prefix, const char *text);

/* Append a date, which the page's script converts to the reader's time zone. */
void status_html_add_date(struct buf *out, uint64_t time_ms);

/* Append a time relative to now_ms. Its tooltip has the date. */
void status_html_add_time(struct buf *out, uint64_t time_ms, uint64_t now_ms);

/* Append the cause of an incident, and what is at fault. */
void status_html_add_cause(struct buf *out, const struct incident *incident);

/*
 * Append the output of a job or check, if any, as a block that the reader can expand. id must be
 * unique in the page and the same in each update, so that the block stays open.
 */
void status_html_add_output(struct buf *out, const char *id, struct span text, bool is_open);

#endif
