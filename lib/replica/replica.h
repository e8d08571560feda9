/*
 * A replica is the part of a cluster member that keeps the member's copy of the store in agreement
 * with the other copies. It runs a consensus core, and manages the log on disk, the store, and the
 * pending writes and reads. It is independent of the consensus protocol and of the client API.
 *
 *	r = replica_open(&replica, &config, &err);
 *	loop_before_sleep(loop, replica_turn, replica);  // before the hooks that write to sockets
 *	replica_write(replica, &entry, timeout_ms, on_written, request);
 *	replica_read(replica, timeout_ms, on_readable, request);
 *
 * Writes that arrive together form a batch, which needs only one log entry, one disk write and one
 * sync. Any member accepts writes and reads; a follower forwards writes to the leader, and asks the
 * leader how much of the log a read must see. A write that is lost in a leader change is resent
 * until it is applied or times out. It is applied at most once, however often it is sent.
 *
 * The replica has no sockets of its own. It sends frames (messages to other members) through
 * config.send. Its owner reports connections with replica_on_link and received frames with
 * replica_on_frame, whose signatures match the callbacks of net/peer/peer. All calls and callbacks
 * run on the event loop's thread.
 */
#ifndef REPLICA_REPLICA_H
#define REPLICA_REPLICA_H

#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "base/span.h"
#include "core/cluster/members.h"
#include "core/kv/entry.h"
#include "core/kv/kv.h"
#include "core/kv/request/reply.h"
#include "net/loop.h"

struct replica;
struct replica_transfer;
struct replica_writes;

/*
 * Send the concatenated parts to a peer as one frame. A session is one connection to that peer. The
 * function must either deliver the frames of a session in order or close the session, and must copy
 * or write the parts before it returns.
 */
typedef void replica_send_fn(void *arg, uint64_t peer, uint64_t session, uint8_t type,
			     const struct span *parts, size_t count);

enum {
	REPLICA_FRAME_FIRST = 16, /* the lowest frame type that the replica uses */
	REPLICA_ELECTION_MS = 300, /* the default for election_ms */
};

/* The kinds of duration that replica_config.on_duration reports. */
enum replica_duration {
	REPLICA_DURATION_SYNC, /* one sync of the log, excluding the wait for a thread */
	REPLICA_DURATION_ELECTION /* from the loss of a leader until one is known */
};

/* When the leader compacts the store's history without a request from a client. */
enum replica_auto_compact {
	/*
	 * Like REPLICA_COMPACT_ALWAYS, except that for replica_config.yield_ms after a client has
	 * compacted the history, the leader compacts only to enforce the quota.
	 */
	REPLICA_COMPACT_YIELD,
	REPLICA_COMPACT_ALWAYS, /* to enforce the history limits and the quota */
	REPLICA_COMPACT_NEVER
};

struct replica_config {
	struct loop *loop;
	const char *dir; /* the data directory, locked by the caller (storage/data_directory.h) */
	const char *protocol; /* a name from core_protocols */
	uint64_t cluster, self; /* nonzero IDs */
	uint64_t secret; /* the data directory's random secret (storage/data_directory.h) */
	uint64_t boot; /* random; must differ on every start */
	bool had_log; /* the directory had a log before, so a missing log means data loss */
	/*
	 * The initial members. All members of a new cluster must use the same list. A member that
	 * joins a running cluster as a learner (a non-voting member) uses that cluster's list. A
	 * member list in the log overrides this list, except for this member's name.
	 */
	struct cluster_members members;
	replica_send_fn *send;
	/*
	 * Return a peer's estimated response time (peer_answer_ms). If this callback is NULL, all
	 * response times count as 0.
	 */
	uint64_t (*answer_ms)(void *arg, uint64_t peer);
	/*
	 * Return whether a peer is authenticated (peer_is_authenticated). If this callback is NULL,
	 * all peers count as authenticated.
	 */
	bool (*is_proven)(void *arg, uint64_t peer);
	void *send_arg; /* passed to the three callbacks above */
	/* Called on a disk error or corrupt data. It must report `why` and end the process. */
	void (*on_failure)(void *arg, const char *why);
	/*
	 * Called if this member's store differs from that of the majority. The callback must end
	 * the process, and the data directory must not be used again.
	 */
	void (*on_differs)(void *arg);
	/* Called with a negative errno if a snapshot cannot be saved or read; may be NULL. */
	void (*on_snapshot_failure)(void *arg, int error);
	/* Called for each stored or received snapshot that cannot be loaded; may be NULL. */
	void (*on_snapshot_rejected)(void *arg, const char *path, const struct err *why);
	void *failure_arg;
	/* Receives measurements for metrics; may be NULL. */
	void (*on_duration)(void *arg, enum replica_duration what, uint64_t duration_us);
	void *duration_arg;
	/* For each of the following fields, 0 selects the default. */
	/* The election timeout, which grows with network latency, and the heartbeat interval. */
	uint64_t election_ms, heartbeat_ms;
	uint64_t leader_wait_ms; /* how long requests wait for a new leader */
	/*
	 * The maximum size of the store. If the store is larger and compaction cannot shrink it,
	 * the leader raises an alarm. Puts and lease grants then fail until the store is below 90%
	 * of the quota or the alarm is cleared.
	 */
	uint64_t quota_bytes;
	/* History is compacted when it exceeds any of these limits. UINT64_MAX disables a limit. */
	uint64_t keep_revisions, keep_ms, keep_bytes;
	enum replica_auto_compact auto_compact;
	uint64_t yield_ms; /* how long the keep_* limits are suspended after a client compacts */
	uint64_t snapshot_log_bytes; /* bytes of log that are applied between two snapshots */
	uint32_t log_file_bytes; /* maximum size of a log segment */
};

/*
 * Load the latest intact snapshot, replay the log and start the core. config is copied, but dir and
 * protocol must outlive the replica. Return 0, or a negative errno with a message in err: -EINVAL
 * if the protocol is unknown or rejects the configuration, -EBADMSG if the stored data is too
 * corrupt to restart safely, or an I/O error.
 */
[[nodiscard]] int replica_open(struct replica **out, const struct replica_config *config,
			       struct err *err);

/* The settings that can change while a replica runs. They are described in replica_config. */
struct replica_settings {
	const char *client_urls; /* copied; must not be NULL */
	uint64_t election_ms, quota_bytes, keep_revisions, keep_ms, keep_bytes; /* 0: the default */
	enum replica_auto_compact auto_compact;
};

/*
 * Adopt new settings, and announce the client URLs to the cluster if they have changed.
 * leader_wait_ms is scaled in proportion to the election timeout. Return 0, or -EINVAL without any
 * change if the election timeout is not longer than the heartbeat interval.
 *
 * Members need not agree on these settings. The limits determine only which compactions and alarms
 * the leader proposes, and never the result of applying a log entry.
 */
[[nodiscard]] int replica_reconfigure(struct replica *r, const struct replica_settings *settings,
				      struct err *err);

/*
 * Do the replica's work for one iteration of the event loop (a turn). The owner must register this
 * function with loop_before_sleep.
 */
void replica_turn(void *replica);

/* Abandon any snapshot that is being written, so that stopping the loop does not wait for it. */
void replica_abandon_snapshot(struct replica *r);

/*
 * Complete all pending requests with REPLICA_UNKNOWN and free the replica. Call this after the loop
 * has stopped. r may be NULL.
 */
void replica_close(struct replica *r);

enum replica_result {
	REPLICA_DONE,
	REPLICA_NO_LEADER, /* not applied: no leader or no quorum */
	REPLICA_BUSY, /* not applied: too many requests are pending */
	REPLICA_NO_SPACE, /* not applied: the store has exceeded its quota */
	REPLICA_TOO_LARGE, /* not applied: larger than LIMIT_KV_ENTRY_BYTES */
	REPLICA_REFUSED, /* membership change rejected; replica_may_change gives the reason */
	REPLICA_UNKNOWN, /* timed out or interrupted; may have been applied, or may be later */
};

/*
 * The completion callback of a request. It runs once on the loop's thread, possibly before the
 * submitting function returns. reply and the data that it points to are valid only during the call.
 */
typedef void replica_done_fn(void *arg, enum replica_result result, const struct kv_reply *reply);

/*
 * Replicate an entry, apply it to the store, and then call done. The entry's program must pass
 * kv_program_check. The replica encodes a copy of the entry, with time_ms set to the current time,
 * so the caller need not keep the entry. The reply is NULL unless the result is REPLICA_DONE.
 *
 * The write fails after timeout_ms; 0 does not disable the timeout. The result is then
 * REPLICA_NO_LEADER if the entry's batch was never sent and has been discarded, and otherwise
 * REPLICA_UNKNOWN. Even an entry that was not sent yet can get REPLICA_UNKNOWN, because its batch
 * is kept, and may still be sent, until all writes in the batch have timed out.
 */
void replica_write(struct replica *r, const struct kv_entry *entry, uint64_t timeout_ms,
		   replica_done_fn *done, void *arg);

/*
 * Start a linearizable read. When done receives REPLICA_DONE, replica_kv includes every write that
 * any member acknowledged before this call. The reply is always NULL. A read that exceeds
 * timeout_ms gets REPLICA_NO_LEADER.
 */
void replica_read(struct replica *r, uint64_t timeout_ms, replica_done_fn *done, void *arg);

/*
 * Like replica_read, but wait for a slow disk as long as a write does. Any other read fails once a
 * follower's sync has taken an election timeout, because clients repeat a read on another member.
 * Many clients do not repeat a write.
 */
void replica_read_before_write(struct replica *r, uint64_t timeout_ms, replica_done_fn *done,
			       void *arg);

/*
 * Like replica_read, but also fetch a lease's remaining time from the leader, so that done can call
 * replica_lease_left_ms.
 */
void replica_read_lease(struct replica *r, uint64_t lease, uint64_t timeout_ms,
			replica_done_fn *done, void *arg);

/*
 * Return whether this member is cut off, which means that it temporarily cannot serve clients. That
 * is the case if it has had no leader for leader_wait_ms, if it is far behind the other members, or
 * if its disk is stalled and it is not the leader. New reads and writes then get REPLICA_NO_LEADER.
 */
bool replica_is_cut_off(const struct replica *r);

/* Return whether the link to another member is up. */
bool replica_is_linked(const struct replica *r, uint64_t peer);

/*
 * Return whether a linearizable read has completed since replica_open. Until then, replica_kv may
 * be as old as the last snapshot, and so lack changes that this member served before it restarted.
 */
bool replica_has_caught_up(const struct replica *r);

/* Cancel the callbacks of all pending requests with this arg. The writes may still be applied. */
void replica_cancel(struct replica *r, const void *arg);

enum replica_alarm {
	REPLICA_ALARM_NO_SPACE = 1, /* raised by a client; clearing it also clears QUOTA */
	REPLICA_ALARM_CORRUPT = 2, /* a member's store has diverged */
	REPLICA_ALARM_QUOTA = 3 /* raised and cleared by the leader; reported as NO_SPACE */
};

/* Raise or clear a member's alarm through the log. The reply contains only the revision. */
void replica_set_alarm(struct replica *r, enum replica_alarm alarm, uint64_t member, bool is_on,
		       uint64_t timeout_ms, replica_done_fn *done, void *arg);

/*
 * Return the store. Its contents change only during replica_turn or another call into the replica.
 * The pointer changes when a snapshot from another member is installed (see replica_on_replaced).
 */
const struct kv *replica_kv(const struct replica *r);

/*
 * Register a hook that runs after entries have been applied, and before each compaction, so that
 * watchers can read the changes before they are discarded. At most REPLICA_HOOKS_MAX hooks may be
 * registered.
 */
enum {
	REPLICA_HOOKS_MAX = 4
};
void replica_on_applied(struct replica *r, loop_fn *hook, void *arg);

/*
 * Register a hook that runs when another member's snapshot has replaced the store. replica_kv
 * already returns the new store. The old store is freed after the hooks return, so the hooks must
 * close any kv_snapshot of the old store.
 */
void replica_on_replaced(struct replica *r, loop_fn *hook, void *arg);

/*
 * Return a lease's remaining time in milliseconds, or -1 if the lease is not found. Only the
 * leader's timer decides when a lease expires, so call this from the callback of
 * replica_read_lease, which fetches that timer.
 */
int64_t replica_lease_left_ms(const struct replica *r, uint64_t lease);

struct replica_status {
	uint64_t cluster, self;
	uint64_t leader; /* 0: unknown */
	uint64_t epoch, commit, applied; /* the epoch; the last committed and applied indexes */
	bool is_leader;
	bool is_removed; /* this member was permanently removed from the cluster */
	bool is_disk_stalled; /* a sync has taken seconds, and no quick sync has ended since */
	bool is_disk_nearly_full; /* the log may soon be unable to grow */
	const char *protocol;
	const struct cluster_members *members; /* valid until the next turn */
	/*
	 * The members to connect to. This normally equals `members`. After a start, it is the last
	 * member list in the log, even if that entry is uncommitted, until the member has applied
	 * the log that far. That entry may be the only record of the peers' current addresses.
	 */
	const struct cluster_members *peers;
	uint64_t log_bytes, snapshot_index;
	uint64_t catch_up_index; /* the leader's index if this member is far behind it, or 0 */
	uint64_t download_offset, download_size; /* of a snapshot that is being received, or 0 */
	uint64_t damaged; /* log records whose bodies were found corrupt at startup */
	uint64_t quota_bytes;
	uint32_t waiting; /* pending writes, excluding those in the batch that is still open */
	/* The IDs of the members that have each kind of alarm. Unused elements are 0. */
	uint64_t no_space[CORE_MEMBERS_MAX], corrupt[CORE_MEMBERS_MAX];
};

void replica_status(const struct replica *r, struct replica_status *status);

struct replica_counts {
	uint64_t leader_changes; /* since the start, including the first leader */
	uint64_t failed_writes; /* results REPLICA_NO_LEADER, REPLICA_BUSY and REPLICA_UNKNOWN */
	uint64_t pending_writes, pending_reads;
};

/* Report the counts for metrics. */
void replica_counts(const struct replica *r, struct replica_counts *counts);

/* Return the queue of pending writes (replica/writes.h), so that tests can observe batching. */
const struct replica_writes *replica_pending_writes(const struct replica *r);

/*
 * Return the snapshot transfers (replica/transfer.h), so that a simulation can inject faults while
 * a transfer is in progress.
 */
const struct replica_transfer *replica_transfers(const struct replica *r);

/*
 * Start a leadership transfer to target. If the transfer succeeds, replica_status soon shows the
 * new leader; a failure is not reported. Return 0, -EPERM if this member is not the leader, or
 * -EINVAL if target is not a voter.
 */
[[nodiscard]] int replica_move_leader(struct replica *r, uint64_t target);

/*
 * Start a leadership transfer to a connected voter. Each call tries the next voter in the member
 * list. Return false if this member is not the leader or no other voter is connected.
 */
bool replica_hand_over(struct replica *r);

/* Return CLUSTER_OK if the membership change is allowed now, or the reason why it is not. */
enum cluster_refusal replica_may_change(const struct replica *r,
					const struct cluster_change *change);

/*
 * Change the membership through the log, then call done. The result is REPLICA_BUSY if another
 * change is pending on this member. An added member starts as a learner and promotes itself once it
 * has caught up. The reply is always NULL.
 */
void replica_change(struct replica *r, const struct cluster_change *change, uint64_t timeout_ms,
		    replica_done_fn *done, void *arg);

/*
 * Report input from a peer. Call replica_on_link when a session opens or closes, replica_on_frame
 * when a complete frame has arrived, and replica_on_activity when part of a large frame has
 * arrived.
 */
void replica_on_link(struct replica *r, uint64_t peer, uint64_t session, bool is_up);
void replica_on_frame(struct replica *r, uint64_t peer, uint64_t session, uint8_t type,
		      struct span payload);
void replica_on_activity(struct replica *r, uint64_t peer, uint64_t session);

#endif
