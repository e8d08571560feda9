/*
 * Watches the disk that holds the log, and sets replica_node.disk.
 *
 * A sync that hangs causes no error, and the consensus protocols hide it: heartbeats need no disk,
 * and a leader commits with the disks of its followers. The cluster then has no member to spare,
 * although all of them respond. This module times every sync, and syncs an idle log periodically.
 *
 * A stalled leader keeps serving clients until it has handed over. A stalled member that does not
 * lead is cut off (replica/lag.h).
 */
#ifndef REPLICA_DISK_H
#define REPLICA_DISK_H

#include <stdbool.h>
#include <stdint.h>

#include "replica/driver.h"
#include "replica/log.h"
#include "replica/node.h"
#include "replica/writes.h"

struct replica_disk {
	struct replica_node *node;
	struct replica_log *log;
	struct replica_driver *driver;
	struct replica_writes *writes;
	/* Times are those of the core, so that a pause of the process is not blamed on the disk. */
	uint64_t sync_count; /* log->sync_count as of the last turn */
	uint64_t since_ms; /* when the running sync started, or else when the last one ended */
	bool is_syncing;
	uint64_t next_space_check_ms, next_hand_over_ms;
	bool is_nearly_full;
};

/* Update the state of the disk and act on it. Call this in each turn, after replica_log_flush. */
void replica_disk_watch(struct replica_disk *disk);

#endif
