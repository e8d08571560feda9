/*
 * Health depends only on the latest event, so stored events give the same results as live ones.
 */
#include "monitor/status/health.h"

#include "base/banned.h"

const char *const health_names[HEALTH_COUNT] = {
	[HEALTH_DOWN] = "down",
	[HEALTH_UNKNOWN] = "unknown",
	[HEALTH_ACKNOWLEDGED] = "acknowledged",
	[HEALTH_SUSPECT] = "suspect",
	[HEALTH_DEGRADED] = "degraded",
	[HEALTH_MAINTENANCE] = "maintenance",
	[HEALTH_UP] = "up",
	[HEALTH_PENDING] = "pending",
	[HEALTH_LEFT] = "left",
};

static const struct {
	enum nagios level;
	enum availability_state availability;
} meanings[HEALTH_COUNT] = {
	[HEALTH_DOWN] = { NAGIOS_CRITICAL, AVAILABILITY_DOWN },
	[HEALTH_UNKNOWN] = { NAGIOS_UNKNOWN, AVAILABILITY_NONE },
	[HEALTH_ACKNOWLEDGED] = { NAGIOS_WARNING, AVAILABILITY_DOWN },
	[HEALTH_SUSPECT] = { NAGIOS_WARNING, AVAILABILITY_UP },
	[HEALTH_DEGRADED] = { NAGIOS_WARNING, AVAILABILITY_UP },
	[HEALTH_MAINTENANCE] = { NAGIOS_OK, AVAILABILITY_NONE },
	[HEALTH_UP] = { NAGIOS_OK, AVAILABILITY_UP },
	[HEALTH_PENDING] = { NAGIOS_OK, AVAILABILITY_NONE },
	[HEALTH_LEFT] = { NAGIOS_OK, AVAILABILITY_NONE },
};

enum health health_of(const struct event *e)
{
	/* The flapping condition hides the degraded condition. */
	bool is_degraded =
		e->condition == SUPPRESSION_CONDITION_DEGRADED ||
		(e->condition == SUPPRESSION_CONDITION_FLAPPING && e->announced_degraded);

	if (e->condition == SUPPRESSION_CONDITION_MAINTENANCE)
		return HEALTH_MAINTENANCE;
	switch (e->state) {
	case PEER_UP:
		if (is_degraded)
			return HEALTH_DEGRADED;
		return e->reason.kind == CAUSE_PENDING ? HEALTH_PENDING : HEALTH_UP;
	case PEER_SUSPECT:
		return HEALTH_SUSPECT;
	case PEER_DOWN:
		return e->is_acknowledged ? HEALTH_ACKNOWLEDGED : HEALTH_DOWN;
	case PEER_LEFT:
		return HEALTH_LEFT;
	case PEER_UNKNOWN:
		break;
	}
	return HEALTH_UNKNOWN;
}

enum health health_parse(struct span name)
{
	for (int i = 0; i < HEALTH_COUNT; i++)
		if (span_equal(name, span_str(health_names[i])))
			return (enum health)i;
	return HEALTH_UNKNOWN;
}

enum nagios health_level(enum health health, enum severity severity)
{
	return health == HEALTH_DOWN && severity == SEVERITY_WARNING ? NAGIOS_WARNING
								     : meanings[health].level;
}

enum nagios health_worse_level(enum nagios a, enum nagios b)
{
	if (a == NAGIOS_CRITICAL || b == NAGIOS_CRITICAL)
		return NAGIOS_CRITICAL;
	return a > b ? a : b;
}

enum availability_state health_availability(enum health health)
{
	return meanings[health].availability;
}
