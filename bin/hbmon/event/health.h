/*
 * Defines the health of a sender, job or probe: one value, such as up, degraded or down, that
 * summarizes its state for users. hbmon-status(1) documents the values.
 *
 * Alerts, `hbmon status`, `hbmon top`, `hbmon report`, the metrics and the status page all use this
 * one definition.
 */
#ifndef HBMON_EVENT_HEALTH_H
#define HBMON_EVENT_HEALTH_H

#include "cli/nagios.h"
#include "core/alert/alert.h"
#include "core/detect/availability.h"
#include "bin/hbmon/event/event.h"
#include "bin/hbmon/event/subject_labels.h"

/* In descending order of urgency. */
enum health {
	HEALTH_DOWN,
	HEALTH_UNKNOWN, /* there is no evidence either way */
	HEALTH_ACKNOWLEDGED, /* down, and an operator has acknowledged the failure */
	HEALTH_SUSPECT,
	HEALTH_DEGRADED,
	HEALTH_MAINTENANCE, /* in any state */
	HEALTH_UP,
	HEALTH_LEFT /* a sender that has stopped and is not expected to return */
} __attribute__((packed));

enum {
	HEALTH_COUNT = HEALTH_LEFT + 1
};

/* The name of each health in output. */
extern const char *const health_names[HEALTH_COUNT];

/* Return the health of the subject whose latest event is e. */
enum health health_of(const struct event *e);

/* Like health_of, but disregard maintenance, and take the degraded condition from the caller. */
enum health health_observed(const struct event *e, bool is_degraded);

/* Return whether this health opens an incident of one kind, resolves it, or does neither. */
enum alert_health health_for_alert(enum health health, enum alert_kind kind);

/* Return the health with this name, or HEALTH_UNKNOWN if there is none. */
enum health health_parse(struct span name);

/* Return how serious a health is, for a subject whose failures have this severity. */
enum nagios health_level(enum health health, enum severity severity);

/* Return the more serious of two levels. The order is critical, unknown, warning, OK. */
enum nagios health_worse_level(enum nagios a, enum nagios b);

/* Return whether time with this health is uptime, is downtime, or is excluded. */
enum availability_state health_availability(enum health health);

#endif
