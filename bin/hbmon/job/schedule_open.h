/*
 * Creates the schedule of a periodic job (core/schedule/schedule.h) from a cron expression and the
 * name of a time zone, which is looked up in the host's time zone database.
 */
#ifndef HBMON_JOB_SCHEDULE_OPEN_H
#define HBMON_JOB_SCHEDULE_OPEN_H

#include "base/err.h"
#include "core/schedule/schedule.h"

/* The zones that have been loaded, so that each is read only once. A zeroed struct is empty. */
struct schedule_zones {
	struct schedule_zone *all;
	size_t count, cap;
};

/* Empty the list. Schedules keep their zones. */
void schedule_zones_release(struct schedule_zones *zones);

/*
 * Create a schedule from a cron expression. zone is an IANA name such as "Europe/Berlin", which is
 * looked up in $TZDIR or /usr/share/zoneinfo. If zone is NULL, use $TZ, /etc/localtime or UTC,
 * whichever exists first.
 *
 * Return 0, -EINVAL for an invalid expression, or -ENOENT for a zone that cannot be loaded.
 */
[[nodiscard]] int schedule_open(struct schedule **out, struct schedule_zones *zones,
				const char *expression, const char *zone, struct err *err);

#endif
