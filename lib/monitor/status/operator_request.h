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

/*
 * Apply a request to each matching sender and job, and write their names, one per line. acknowledge
 * skips subjects that are not down, degrade those that are not up, and forget those that are
 * neither down nor have left. Return false if the request is invalid or no name was written.
 */
bool operator_request_apply(struct subject_table *s, struct span request, struct out *out);

#endif
