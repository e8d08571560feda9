/*
 * Opens and ends the incidents of subjects. This header is private to the directory.
 *
 * A monitor that observes the failure of an incident is one of its witnesses. An incident ends:
 *
 * - when a witness observes the recovery, and no live witness still observes the failure;
 * - when a majority of the monitors have observed the recovery, unless the failure is local;
 * - when it has had no live witness for the grace period, at a monitor that observes no failure.
 */
#ifndef CORE_ALERT_ALERT_LIFECYCLE_H
#define CORE_ALERT_ALERT_LIFECYCLE_H

#include "core/alert/alert_state.h"

/* Record an observation, and open or join an incident at once if that is possible. */
void alert_lifecycle_observe(struct alert_core *c, const struct alert_observation *o);

/* Review the active incidents and the waiting subjects. The view must be settled. */
void alert_lifecycle_tick(struct alert_core *c);

/* See alert_acknowledge_warnings. */
bool alert_lifecycle_acknowledge(struct alert_core *c, struct span name);

#endif
