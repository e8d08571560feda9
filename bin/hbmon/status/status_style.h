/*
 * The style sheet and the icons of the status page.
 */
#ifndef HBMON_STATUS_STATUS_STYLE_H
#define HBMON_STATUS_STATUS_STYLE_H

#include "base/buf.h"
#include "bin/hbmon/event/health.h"

/* Append the style sheet. */
void status_style_add_sheet(struct buf *out);

/* Append the Content-Security-Policy directives that allow only the page's style and script. */
void status_style_add_policy(struct buf *out);

/* Append the SVG icon of a health. */
void status_style_add_icon(struct buf *out, enum health health);

/* Append a link element that shows the icon of a health in the browser's tab. */
void status_style_add_favicon(struct buf *out, enum health health);

#endif
