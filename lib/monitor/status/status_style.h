/*
 * The style sheet and the icons of the status page.
 */
#ifndef MONITOR_STATUS_STATUS_STYLE_H
#define MONITOR_STATUS_STATUS_STYLE_H

#include "base/buf.h"
#include "monitor/event/health.h"

/* Append the style sheet. */
void status_style_add_sheet(struct buf *out);

/* Append the Content-Security-Policy source, without quotes, that allows only this style sheet. */
void status_style_add_hash(struct buf *out);

/* Append the SVG icon of a health. */
void status_style_add_icon(struct buf *out, enum health health);

/* Append a link element that shows the icon of a health in the browser's tab. */
void status_style_add_favicon(struct buf *out, enum health health);

#endif
