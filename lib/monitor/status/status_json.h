/*
 * Renders the content of the status page as JSON. hbmon-http(7) documents the members.
 */
#ifndef MONITOR_STATUS_STATUS_JSON_H
#define MONITOR_STATUS_STATUS_JSON_H

#include "base/buf.h"
#include "monitor/status/status_view.h"

/* Append a filled view to out as one object. Unlike the page, it omits no subject or incident. */
void status_json_write(const struct status_view *v, struct buf *out);

#endif
