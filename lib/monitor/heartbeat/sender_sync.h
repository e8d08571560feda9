/*
 * Brings a monitor up to date about senders whose failure or end it has missed.
 *
 * - A monitor that forgets a sender records that in the shared state. A monitor that has not heard
 *   from the process since then forgets it too.
 * - A monitor that does not know a sender adopts it as down if an open incident says so.
 * - A monitor forgets a sender that is down here, but has recovered without contacting it.
 */
#ifndef MONITOR_HEARTBEAT_SENDER_SYNC_H
#define MONITOR_HEARTBEAT_SENDER_SYNC_H

#include "monitor/cluster/shared_state.h"
#include "monitor/heartbeat/monitor.h"

struct sender_sync;

struct sender_sync_config {
	struct loop *loop;
	struct shared_state *shared;
	struct event_queue *events;
	struct subject_table *subjects;
	struct monitor *monitor; /* with its senders restored */
};

/* Start following the events and the shared state. config is copied. */
struct sender_sync *sender_sync_new(const struct sender_sync_config *config);

/* Stop using the monitor. y may be NULL. */
void sender_sync_stop(struct sender_sync *y);

/* Free y, which may be NULL. Free the event queue first. */
void sender_sync_free(struct sender_sync *y);

#endif
