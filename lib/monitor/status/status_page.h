/*
 * Renders the status page: self-contained HTML that shows the last hour of each sender and job,
 * failed ones first. All strings are escaped.
 */
#ifndef MONITOR_STATUS_STATUS_PAGE_H
#define MONITOR_STATUS_STATUS_PAGE_H

#include "base/buf.h"
#include "monitor/event/subject_table.h"
#include "monitor/status/timeline.h"

enum {
	STATUS_PAGE_ROWS_MAX = 500,
	STATUS_PAGE_BYTES_MAX = 16 << 20
};

struct status_page {
	const char *name; /* the monitor's name */
	const struct subject_table *subjects;
	const struct timeline *timeline;
	uint64_t now_ms; /* Unix time */
};

/* Append the page, with at most STATUS_PAGE_ROWS_MAX rows, to out. */
void status_page_write(const struct status_page *p, struct buf *out);

#endif
