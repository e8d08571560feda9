/*
 * Formats notifications for version 2 of the API of Prometheus Alertmanager.
 */
#ifndef HBMON_NOTIFY_ALERTMANAGER_H
#define HBMON_NOTIFY_ALERTMANAGER_H

#include "base/buf.h"
#include "bin/hbmon/notify/notification.h"

#define ALERTMANAGER_PATH "/api/v2/alerts"

enum {
	ALERTMANAGER_REFRESH_MS = 30000 /* well below the default resolve_timeout of 5 minutes */
};

/* Append a JSON array with one alert for each incident. */
void alertmanager_write(const struct notification *n, struct buf *out);

#endif
