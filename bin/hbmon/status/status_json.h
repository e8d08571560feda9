/*
 * Renders the content of the status page as JSON. hbmon-status(1) documents the members.
 */
#ifndef HBMON_STATUS_STATUS_JSON_H
#define HBMON_STATUS_STATUS_JSON_H

#include "base/buf.h"
#include "bin/hbmon/status/status_view.h"

/* Append a filled view to out as one object. Unlike the page, it omits no subject or incident. */
void status_json_write(const struct status_view *v, struct buf *out);

#endif
