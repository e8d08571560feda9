/*
 * Decides when hbmon opens and ends an incident, which is one failure of a monitored sender, job or
 * probe. This header is private to the directory.
 *
 * Several monitors can observe the same failure, and each that does is called a witness of the
 * incident. The incident ends in any of these cases:
 *
 * - A witness observes the recovery, and no live witness still observes the failure.
 * - A majority of the monitors have observed the recovery. This does not apply to a local failure,
 *   which concerns only one monitor's view.
 * - The incident has had no live witness for the grace period, the time in which all monitors
 *   notice a change. A monitor that observes no failure then ends the incident.
 */
#ifndef CORE_ALERT_ALERT_LIFECYCLE_H
#define CORE_ALERT_ALERT_LIFECYCLE_H

#include "core/alert/alert_state.h"

/* Record an observation, and open or join an incident at once if that is possible. */
void alert_lifecycle_observe(struct alert_core *c, const struct alert_observation *o);

/* Review the active incidents and the waiting subjects. The view must be settled. */
void alert_lifecycle_tick(struct alert_core *c);

/*
 * Acknowledge a subject's open degraded and suspect incidents. Return false if there is none, or if
 * the subject is known to be down.
 */
bool alert_lifecycle_acknowledge(struct alert_core *c, struct span name);

#endif
