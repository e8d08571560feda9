/*
 * Derives the health of a sender, job or probe from its latest event. Also maps each health to a
 * Nagios level, and decides whether it counts as uptime or downtime.
 *
 * Health depends on nothing but the latest event, so events that are read from the journal give the
 * same results as live ones.
 */
#include "bin/hbmon/event/health.h"

#include "base/banned.h"

const char *const health_names[HEALTH_COUNT] = {
	[HEALTH_DOWN] = "down",
	[HEALTH_UNKNOWN] = "unknown",
	[HEALTH_ACKNOWLEDGED] = "acknowledged",
	[HEALTH_SUSPECT] = "suspect",
	[HEALTH_DEGRADED] = "degraded",
	[HEALTH_MAINTENANCE] = "maintenance",
	[HEALTH_UP] = "up",
	[HEALTH_LEFT] = "left",
};

#define OPENS ALERT_FAILING
#define KEEPS ALERT_UNDECIDED
#define ENDS ALERT_HEALTHY

static const struct {
	enum nagios level;
	enum availability_state availability;
	enum alert_health down, degraded, suspect; /* the effect on each kind of incident */
} meanings[HEALTH_COUNT] = {
	/* clang-format off */
	[HEALTH_DOWN] =         { NAGIOS_CRITICAL, AVAILABILITY_DOWN, OPENS, KEEPS, KEEPS },
	[HEALTH_UNKNOWN] =      { NAGIOS_UNKNOWN,  AVAILABILITY_NONE, KEEPS, KEEPS, KEEPS },
	[HEALTH_ACKNOWLEDGED] = { NAGIOS_WARNING,  AVAILABILITY_DOWN, OPENS, KEEPS, KEEPS },
	[HEALTH_SUSPECT] =      { NAGIOS_WARNING,  AVAILABILITY_NONE, KEEPS, KEEPS, OPENS },
	[HEALTH_DEGRADED] =     { NAGIOS_WARNING,  AVAILABILITY_UP,   ENDS,  OPENS, ENDS },
	[HEALTH_MAINTENANCE] =  { NAGIOS_OK,       AVAILABILITY_NONE, KEEPS, KEEPS, KEEPS },
	[HEALTH_UP] =           { NAGIOS_OK,       AVAILABILITY_UP,   ENDS,  ENDS,  ENDS },
	[HEALTH_LEFT] =         { NAGIOS_OK,       AVAILABILITY_NONE, ENDS,  ENDS,  ENDS },
	/* clang-format on */
};

enum health health_observed(const struct event *e, bool is_degraded)
{
	switch (e->state) {
	case PEER_UP:
		if (is_degraded)
			return HEALTH_DEGRADED;
		/* A pending subject has had no result yet. */
		return e->reason.kind == CAUSE_PENDING ? HEALTH_UNKNOWN : HEALTH_UP;
	case PEER_SUSPECT:
		return event_lacks_evidence(e) ? HEALTH_UNKNOWN : HEALTH_SUSPECT;
	case PEER_DOWN:
		return e->is_acknowledged ? HEALTH_ACKNOWLEDGED : HEALTH_DOWN;
	case PEER_LEFT:
		/* is_declared means that the sender is expected to return. */
		return e->is_declared ? HEALTH_UNKNOWN : HEALTH_LEFT;
	case PEER_UNKNOWN:
		break;
	}
	return HEALTH_UNKNOWN;
}

/* A subject that is flapping is not known to work, even while it is up. */
enum health health_of(const struct event *e)
{
	if (e->condition == SUPPRESSION_CONDITION_MAINTENANCE)
		return HEALTH_MAINTENANCE;
	return health_observed(e, e->condition != SUPPRESSION_CONDITION_NONE);
}

enum alert_health health_for_alert(enum health health, enum alert_kind kind)
{
	if (kind == ALERT_DOWN)
		return meanings[health].down;
	return kind == ALERT_DEGRADED ? meanings[health].degraded : meanings[health].suspect;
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
