/*
 * Makes monitors that can talk agree on the state of each sender.
 *
 * When a monitor and the newest shared note about a sender disagree, the newer evidence wins: the
 * monitor either writes a note or adopts the state. docs/PROTOCOLS.md has the design.
 */
#ifndef ENGINE_HBMON_HEARTBEAT_SENDER_SYNC_H
#define ENGINE_HBMON_HEARTBEAT_SENDER_SYNC_H

#include "engine/hbmon/cluster/shared_state.h"
#include "engine/hbmon/heartbeat/monitor.h"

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
