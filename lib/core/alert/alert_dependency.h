/*
 * Withholds the alerts about a monitored subject (a sender, job or probe) while a subject that it
 * depends on is down. For example, if a router fails, a receiver gets an alert about the router,
 * but none about the hosts behind it. This header is private to the directory.
 *
 * For each receiver separately, an incident of the dependent subject can be:
 *
 * - Suppressed: the receiver has accepted the alert that a dependency is down, or that alert is
 *   itself suppressed. The dependency must have at least the incident's severity, and this monitor
 *   must observe the dependency's failure. When that failure ends, the dependent subject gets one
 *   grace period (the time in which all monitors notice a change) to recover too.
 * - Deferred: its suppression has ended during the subject's current maintenance. Like a failure
 *   that begins during maintenance, it causes no alert, and neither delays nor suppresses others.
 * - Held: its messages are delayed. An incident is held while it is suppressed or deferred, and
 *   while the dependency's alert has yet to be sent. Its first message also waits for
 *   dependency_wait_ms, in case the dependency's failure is detected later.
 * - Waived: the incident ended while it was suppressed or deferred, so the receiver never learns
 *   about it.
 *
 * Only the waived state is recorded and shared. If a monitor lacks such a record, it may therefore
 * send an unnecessary alert, but it never omits a necessary alert.
 */
#ifndef CORE_ALERT_ALERT_DEPENDENCY_H
#define CORE_ALERT_ALERT_DEPENDENCY_H

#include "core/alert/alert_state.h"

/* Update these states of the active incidents, and record the waivers that are due. */
void alert_dependency_tick(struct alert_core *c);

#endif
