/*
 * Withholds the alerts of a subject while a subject that it depends on is down. This header is
 * private to the directory. The rules apply to each receiver separately:
 *
 * - An incident is suppressed if the receiver has accepted the alert that a dependency is down, or
 *   if that alert is itself suppressed. The dependency must have at least the incident's severity,
 *   and this monitor must observe its failure. After that, the incident gets one grace period.
 * - An incident is held while it is suppressed, and while the dependency's alert has yet to be
 *   sent. Its first message also waits for dependency_wait_ms, in case that failure comes later.
 * - An incident that ends while it is suppressed is waived: the receiver never learns about it.
 *
 * Only waivers are recorded. A monitor that lacks a record therefore sends an alert too many, and
 * never one too few.
 */
#ifndef CORE_ALERT_ALERT_DEPENDENCY_H
#define CORE_ALERT_ALERT_DEPENDENCY_H

#include "core/alert/alert_state.h"

/* Update `suppressed` and `held` of the active incidents, and record the waivers that are due. */
void alert_dependency_tick(struct alert_core *c);

#endif
