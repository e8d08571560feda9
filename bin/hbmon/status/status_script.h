/*
 * The script of the status page. It shows dates in the reader's time zone, updates the page, and
 * says so if the monitor stops answering. Without it, the page is complete, and its dates are in
 * UTC.
 */
#ifndef HBMON_STATUS_STATUS_SCRIPT_H
#define HBMON_STATUS_STATUS_SCRIPT_H

#include "base/buf.h"

/* The source text. */
extern const char status_script[];

/* Append the script element and the icons that it needs. This must follow the main element. */
void status_script_add(struct buf *out);

#endif
