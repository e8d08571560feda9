/*
 * What people say of senders and jobs (`hbmon set` and `hbmon ack`): words between tabs, of which
 * the last is a name, or a pattern as in a shell.
 *
 *	maintain  MILLISECONDS  NAME	0 ends it; "forever" as well as a number
 *	degrade   on|off        NAME
 *	acknowledge             NAME
 *	forget                  NAME
 */
#ifndef MONITOR_STATUS_OPERATOR_REQUEST_H
#define MONITOR_STATUS_OPERATOR_REQUEST_H

#include "monitor/event/subject_table.h"

/* Writes the names of those that it concerns. False: there is none, or it is no request. */
bool operator_request_apply(struct subject_table *s, struct span request, struct out *out);

#endif
