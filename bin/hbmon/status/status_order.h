/*
 * Defines the order in which the status page and the tables on a terminal list subjects.
 */
#ifndef HBMON_STATUS_STATUS_ORDER_H
#define HBMON_STATUS_STATUS_ORDER_H

#include "bin/hbmon/event/health.h"

/* How urgently a subject needs attention, in descending order. */
enum urgency {
	URGENCY_CRITICAL, /* down */
	URGENCY_WARNING, /* down, with the severity warning */
	URGENCY_UNKNOWN,
	URGENCY_ACKNOWLEDGED,
	URGENCY_SUSPECT,
	URGENCY_DEGRADED,
	/* The following are not problems. */
	URGENCY_MAINTENANCE,
	URGENCY_PENDING, /* a job whose first run is not overdue */
	URGENCY_UP,
	URGENCY_LEFT
};

/* Return the urgency of a subject whose state began for this reason. */
enum urgency status_urgency(enum health health, enum severity severity, struct event_cause reason);

static inline bool status_is_problem(enum urgency urgency)
{
	return urgency < URGENCY_MAINTENANCE;
}

/* Compare names like strcmp, but compare numbers by value, so that web-2 precedes web-10. */
int status_compare_names(const char *a, const char *b);

#endif
