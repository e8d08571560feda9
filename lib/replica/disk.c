/*
 * Monitors the sync times and the free space of the disk that holds a member's log. If the leader's
 * disk stalls, the leader transfers leadership to another member.
 *
 * Before the transfer, the leader proposes a test entry, and checks that the other members commit
 * it promptly without the help of the stalled disk. The test is needed because an election requires
 * fast syncs on a majority of the members. If the other disks are slow too, or a member is down, a
 * transfer would leave the cluster without any leader.
 */
#include "replica/disk.h"

#include <sys/statvfs.h>

#include "base/banned.h"

enum {
	STALL_MS = 2000, /* a sync that takes this long has stalled */
	IDLE_MS = 2000, /* between syncs of an idle log */
	SPACE_CHECK_MS = 1000,
	FREE_BYTES_MIN = 64 << 20 /* room for several more segments of the log */
};

/*
 * Update the state of the disk from the duration of the running or the last sync. disk->is_syncing
 * and disk->sync_count are copies of the log's fields from the previous turn, and disk->since_ms is
 * when a sync last started or ended.
 */
static void time_syncs(struct replica_disk *disk, uint64_t now_ms)
{
	struct replica_node *node = disk->node;
	uint64_t elapsed_ms = now_ms - disk->since_ms;
	bool has_sync_ended = disk->sync_count != disk->log->sync_count;

	/*
	 * A sync makes the disk late after one election timeout, and stalled after STALL_MS. Only a
	 * sync that ends before STALL_MS makes it OK again, so that a very slow disk does not flap.
	 */
	if (disk->is_syncing && elapsed_ms >= STALL_MS)
		node->disk = REPLICA_DISK_STALLED;
	else if (has_sync_ended)
		node->disk = REPLICA_DISK_OK;
	else if (disk->is_syncing && elapsed_ms >= node->config.election_ms &&
		 node->disk == REPLICA_DISK_OK)
		node->disk = REPLICA_DISK_LATE;
	/* Start an extra sync, to see whether a stalled disk has recovered or an idle one works. */
	if (node->disk == REPLICA_DISK_STALLED || (!disk->is_syncing && elapsed_ms >= IDLE_MS))
		replica_log_probe(disk->log);
	if (has_sync_ended || disk->is_syncing != disk->log->is_syncing)
		disk->since_ms = now_ms; /* a sync has started or ended */
	disk->sync_count = disk->log->sync_count;
	disk->is_syncing = disk->log->is_syncing;
}

/* The log is preallocated, so a member notices a full disk only later, and then exits. */
static void check_space(struct replica_disk *disk, uint64_t now_ms)
{
	struct statvfs fs;

	if (now_ms < disk->next_space_check_ms)
		return;
	disk->next_space_check_ms = now_ms + SPACE_CHECK_MS;
	/* A file system without a limit reports no blocks. */
	disk->is_nearly_full = statvfs(disk->node->config.dir, &fs) == 0 && fs.f_blocks != 0 &&
			       (uint64_t)fs.f_bavail * fs.f_frsize < FREE_BYTES_MIN;
}

/* Hand over if the test entry was committed although no sync of the stalled disk has ended. */
static void on_trial_written(void *arg, enum replica_result result, const struct kv_reply *reply)
{
	struct replica_disk *disk = arg;

	(void)reply;
	if (result == REPLICA_DONE && disk->node->disk == REPLICA_DISK_STALLED &&
	    disk->sync_count == disk->log->sync_count)
		(void)replica_driver_hand_over(disk->driver); /* a failure leads to another trial */
}

/* Test whether the others can commit within an election timeout, and if so hand over. */
static void try_to_hand_over(struct replica_disk *disk, uint64_t now_ms)
{
	if (now_ms < disk->next_hand_over_ms)
		return;
	/* A transfer that fails blocks writes for an election timeout, so leave time between. */
	disk->next_hand_over_ms = now_ms + 3 * disk->driver->election_ms;
	replica_writes_add(disk->writes, &(struct kv_entry){ .type = KV_ENTRY_NOOP },
			   disk->driver->election_ms, on_trial_written, disk);
}

void replica_disk_watch(struct replica_disk *disk)
{
	uint64_t now_ms = replica_driver_now_ms(disk->driver);

	time_syncs(disk, now_ms);
	check_space(disk, now_ms);
	if (disk->node->disk == REPLICA_DISK_STALLED && disk->node->is_leader)
		try_to_hand_over(disk, now_ms);
}
