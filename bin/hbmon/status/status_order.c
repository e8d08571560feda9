/*
 * Ranks subjects by urgency and by name.
 */
#include "bin/hbmon/status/status_order.h"

#include <string.h>

#include "base/banned.h"

enum urgency status_urgency(enum health health, enum severity severity, struct event_cause reason)
{
	static const enum urgency urgencies[HEALTH_COUNT] = {
		[HEALTH_DOWN] = URGENCY_CRITICAL,
		[HEALTH_UNKNOWN] = URGENCY_UNKNOWN,
		[HEALTH_ACKNOWLEDGED] = URGENCY_ACKNOWLEDGED,
		[HEALTH_SUSPECT] = URGENCY_SUSPECT,
		[HEALTH_DEGRADED] = URGENCY_DEGRADED,
		[HEALTH_MAINTENANCE] = URGENCY_MAINTENANCE,
		[HEALTH_UP] = URGENCY_UP,
		[HEALTH_LEFT] = URGENCY_LEFT,
	};

	if (health == HEALTH_DOWN && severity == SEVERITY_WARNING)
		return URGENCY_WARNING;
	if (health == HEALTH_UNKNOWN && reason.kind == CAUSE_PENDING)
		return URGENCY_PENDING;
	return urgencies[health];
}

int status_compare_names(const char *a, const char *b)
{
	return strverscmp(a, b);
}
