/*
 * Renders a monitor's status page: either the overview, or the page of one subject, such as a
 * sender, job or probe. The result is self-contained HTML in which all strings are escaped.
 */
#ifndef HBMON_STATUS_STATUS_PAGE_H
#define HBMON_STATUS_STATUS_PAGE_H

#include "base/buf.h"
#include "bin/hbmon/status/status_view.h"

/* The page states how much it omits because of these limits. */
enum {
	STATUS_PAGE_OVERVIEW_MAX = 40, /* with more subjects, the overview hides the healthy ones */
	STATUS_PAGE_GROUP_ROWS_MAX = 20, /* subjects of each group in such an overview */
	STATUS_PAGE_ROWS_MAX = 500,
	STATUS_PAGE_GROUPS_MAX = 100,
	STATUS_PAGE_INCIDENTS_MAX = 25
};

/* Append a filled view to out. */
void status_page_write(const struct status_view *v, struct buf *out);

#endif
