/*
 * Counts the senders, jobs and probes of each zone, and how many of them are failing.
 */
#ifndef MONITOR_ALERT_ZONE_CENSUS_H
#define MONITOR_ALERT_ZONE_CENSUS_H

#include "collections/map.h"
#include "core/alert/alert.h"
#include "monitor/event/subject_table.h"

/* A zeroed struct is ready for use. All members are private. */
struct zone_census {
	struct map zones; /* the values are indexes of counts */
	struct alert_census *counts;
	size_t cap;
	uint64_t counted_ms;
};

/*
 * Return the counts of a zone. One pass over the table counts all zones, and its result is reused
 * for a fraction of a second. now_ms is monotonic.
 */
struct alert_census zone_census_get(struct zone_census *z, const struct subject_table *subjects,
				    struct span zone, uint64_t now_ms);

/* Free the counts. */
void zone_census_release(struct zone_census *z);

#endif
