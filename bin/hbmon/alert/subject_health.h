/*
 * Translates an event about a subject (such as a sender, job or probe) into the input of
 * core/alert. This input, an observation, says whether the subject is failing or healthy, so that
 * core/alert can open or resolve an incident.
 */
#ifndef HBMON_ALERT_SUBJECT_HEALTH_H
#define HBMON_ALERT_SUBJECT_HEALTH_H

#include "core/alert/alert.h"
#include "bin/hbmon/event/incident.h"
#include "bin/hbmon/event/subject_table.h"

/* The strings of an observation. */
struct subject_health_room {
	char key[HEARTBEAT_NAME_BYTES + 1];
	char details[ALERT_DETAILS_BYTES];
};

/*
 * Return what an event means for incidents of one kind. A failure counts once it is announced. A
 * recovery counts unless flap suppression hides it, and so also during maintenance. The result has
 * no delay, and is valid until the next reload. s may be NULL if the event forgets the subject.
 */
struct alert_observation subject_health_observe(const struct subject *s, const struct event *e,
						enum alert_kind kind,
						struct subject_health_room *room);

/* Give an incident the group, zone and severity that follow from its subject's labels. */
void subject_health_apply_labels(struct incident *i, const struct subject_labels *labels);

#endif
