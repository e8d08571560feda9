/*
 * Keeps a sender down after one of several processes with its name has crashed. The surviving
 * process would otherwise resolve the alert.
 *
 * Such a hold ends when the failed process is heard again, when a process that started after the
 * crash is heard, or when the sender is forgotten. Holds are in the state that the monitors share,
 * so they survive restarts, and bind the monitors that have not seen the crash.
 */
#ifndef HBMON_HEARTBEAT_CRASH_HOLD_H
#define HBMON_HEARTBEAT_CRASH_HOLD_H

#include "bin/hbmon/cluster/shared_state.h"
#include "bin/hbmon/heartbeat/monitor.h"

struct crash_holds;

/* Everything that the configuration points to must outlive the holds. */
struct crash_holds_config {
	struct loop *loop;
	struct shared_state *shared;
	struct event_queue *events;
	struct monitor *monitor;
};

/* Attach the holds to the monitor, whose senders must have been restored. config is copied. */
struct crash_holds *crash_holds_new(const struct crash_holds_config *config);

/* Stop using the monitor, which is about to be freed. h may be NULL. */
void crash_holds_stop(struct crash_holds *h);

/* Free the holds, which may be NULL. The shared state and the event queue must be idle for good. */
void crash_holds_free(struct crash_holds *h);

#endif
