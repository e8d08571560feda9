/*
 * Makes redundant monitors agree on the state of each sender, as long as they can reach each other.
 *
 * Monitors publish what they know about a sender as an entry in the shared state, called a note. If
 * a monitor's own state for a sender disagrees with the newest note, the more recent information
 * wins: the monitor either publishes a new note or adopts the state in the note.
 * docs/design/MONITORS.md has the design.
 */
#ifndef HBMON_HEARTBEAT_SENDER_SYNC_H
#define HBMON_HEARTBEAT_SENDER_SYNC_H

#include "bin/hbmon/cluster/shared_state.h"
#include "bin/hbmon/heartbeat/monitor.h"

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

/* Stop using the monitor. sync may be NULL. */
void sender_sync_stop(struct sender_sync *sync);

/* Free sync, which may be NULL. Free the event queue first. */
void sender_sync_free(struct sender_sync *sync);

#endif
