/*
 * Applies the requests of hbmon set, ack and forget. A request consists of tab-separated words, the
 * last of which is a name or a shell pattern.
 *
 *	maintain  MILLISECONDS  NAME	0 ends maintenance; "forever" makes it indefinite
 *	degrade   on|off        NAME
 *	acknowledge             NAME
 *	forget                  NAME
 */
#ifndef MONITOR_STATUS_OPERATOR_REQUEST_H
#define MONITOR_STATUS_OPERATOR_REQUEST_H

#include "monitor/event/subject_table.h"

/* Apply a request and write the affected names. Return false if it is invalid or affects none. */
bool operator_request_apply(struct subject_table *s, struct span request, struct out *out);

#endif
