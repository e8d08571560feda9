/*
 * Creates the schedule of a periodic job (core/schedule/schedule.h) from a cron expression and the
 * name of a time zone, which is looked up in the host's time zone database.
 */
#ifndef ENGINE_HBMON_JOB_SCHEDULE_OPEN_H
#define ENGINE_HBMON_JOB_SCHEDULE_OPEN_H

#include "base/err.h"
#include "core/schedule/schedule.h"

/*
 * Create a schedule from a cron expression. zone is an IANA name such as "Europe/Berlin", which is
 * looked up in $TZDIR or /usr/share/zoneinfo. If zone is NULL, use $TZ, /etc/localtime or UTC,
 * whichever exists first.
 *
 * Return 0, -EINVAL for an invalid expression, or -ENOENT for a zone that cannot be loaded.
 */
int schedule_open(struct schedule **out, const char *expression, const char *zone, struct err *err)
	__attribute__((warn_unused_result));

#endif
