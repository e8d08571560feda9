/*
 * The status page: plain HTML that needs nothing else, with the last hour of each sender and job.
 * Those that have failed come first. All texts are escaped.
 */
#ifndef MONITOR_STATUS_STATUS_PAGE_H
#define MONITOR_STATUS_STATUS_PAGE_H

#include "base/buf.h"
#include "monitor/event/subject_table.h"
#include "monitor/status/timeline.h"

enum {
	PAGE_ROWS_MAX = 500,
	PAGE_BYTES_MAX = 16 << 20
};

struct page {
	const char *name; /* of the monitor */
	const struct subjects *subjects;
	const struct timeline *timeline;
	uint64_t now_ms; /* since 1970 */
};

/* Appends it. */
void page_write(const struct page *p, struct buf *out);

#endif
