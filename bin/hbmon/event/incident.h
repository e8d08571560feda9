/*
 * Defines an incident as alerts and the status page show it: one failure of a monitored item, such
 * as a sender, job or probe, from its detection until its recovery. See hbmon-receivers(5).
 */
#ifndef HBMON_EVENT_INCIDENT_H
#define HBMON_EVENT_INCIDENT_H

#include <stdint.h>

#include "base/span.h"
#include "bin/hbmon/event/event.h"
#include "bin/hbmon/event/subject_labels.h"

enum {
	INCIDENT_ID_BYTES = 17 /* 16 hexadecimal digits and a NUL */
};

/* The strings are borrowed from the function that supplies the incident. */
struct incident {
	char id[INCIDENT_ID_BYTES]; /* the same on all monitors */
	enum subject_type type;
	const char *name;
	const char *state; /* "down", "degraded" or "suspect" */
	const char *title, *group, *zone; /* NULL if none */
	enum severity severity;
	const char *cause, *blame; /* as in events */
	struct span output; /* a job's output, or the reason why a probe or receiver failed */
	uint64_t started_ms, ended_ms; /* Unix time; ended_ms is 0 while it lasts */
	uint64_t outages_ms; /* of a warning: how long the subject was down between those times */
	bool is_superseded; /* it is a warning, and ended_ms is when the subject went down */
	bool is_retired; /* it ended because the subject is no longer monitored */
	bool is_acknowledged;
	bool is_withdrawn; /* Alertmanager must end the alert with these labels, even if it lasts */
};

/* The incident is valid during the call. */
typedef void incident_fn(void *arg, const struct incident *i);

#endif
