/*
 * A replica: the host of a consensus core, with its log on disk, its store, and the writes and
 * reads that wait for an answer. It knows no protocol and no API.
 *
 *	r = replica_open(&replica, &config, &err);
 *	loop_before_sleep(loop, replica_turn, replica);  // before the hooks that write to sockets
 *	replica_write(replica, &entry, timeout_ms, on_written, request);
 *	replica_read(replica, timeout_ms, on_readable, request);
 *
 * The batch is the unit: what comes in a turn of the loop is one entry of the log, one write to the
 * disk and one sync. Any member takes writes and reads; one that does not lead hands them on. A
 * write that a change of leaders swallowed is sent again until it is applied or its time is over,
 * and applies once however often it arrives.
 *
 * Messages leave through config.send and come in by replica_on_link and replica_on_frame, which
 * have the shapes of net/peer/peer. Everything runs on the loop's thread.
 */
#ifndef REPLICA_REPLICA_H
#define REPLICA_REPLICA_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "base/span.h"
#include "core/cluster/members.h"
#include "core/kv/entry.h"
#include "core/kv/kv.h"
#include "core/kv/reply.h"
#include "net/loop.h"

struct replica;
struct replica_writes;
struct trace;

/*
 * Sends a frame of the pieces, in order with the others of that session, or ends the session.
 * The pieces are copied or written before it returns.
 */
typedef void replica_send_fn(void *arg, uint64_t peer, uint64_t session, uint8_t type,
			     const struct span *parts, size_t count);

enum {
	REPLICA_FRAME_FIRST = 16, /* frame types are from here on */
	REPLICA_FRAME_BYTES_MAX = 8 << 20, /* the largest frame */
	REPLICA_ELECTION_MS = 300, /* where the caller has no other idea */
};

struct replica_config {
	struct loop *loop;
	const char
		*dir; /* the data folder, which is the caller's alone (storage/data_directory.h) */
	const char *protocol; /* its name in core_protocols */
	uint64_t cluster, self; /* not 0 */
	uint64_t secret; /* random, kept with the folder: storage/data_directory.h has it */
	uint64_t boot; /* random, another one at every start */
	bool had_log; /* the folder has had one: an empty one was lost, and is refused */
	/*
	 * Of a new cluster, the same for all its members, or as a running one knows them that this
	 * member joins as a learner; what the log says overrules it, but for this member's name.
	 */
	struct cluster_members members;
	const char *client_urls; /* where clients find this one now, copied; NULL: as members has */
	replica_send_fn *send;
	/* In which time a member answers, as far as known (peer_answer_ms); NULL: at once */
	uint64_t (*answer_ms)(void *arg, uint64_t peer);
	/* Whether a member has proven its identity (peer_is_authenticated); NULL: all have */
	bool (*is_proven)(void *arg, uint64_t peer);
	void *send_arg; /* of both */
	/* The disk failed, or the data is not to be trusted: end the process and say why. */
	void (*on_failure)(void *arg, const char *why);
	/*
	 * The store is not what most members have after the same entries: end the process, and use
	 * the folder no more.
	 */
	void (*on_differs)(void *arg);
	void *failure_arg;
	struct trace *trace; /* of all that the core is told, the caller's; NULL: none */
	/* 0 is the default of each. */
	uint64_t election_ms, heartbeat_ms; /* election: at least; longer where members are far */
	uint64_t leader_wait_ms; /* how long calls wait for a new leader */
	uint64_t quota_bytes; /* of the store: past it nothing grows until the alarm is disarmed */
	/* History that is kept, as long as none of them is passed; UINT64_MAX: all. */
	uint64_t keep_revisions, keep_ms, keep_bytes;
	uint64_t snapshot_log_bytes; /* of log, after which a snapshot is taken */
	uint32_t log_file_bytes; /* the largest file of the log */
};

int replica_open(struct replica **out, const struct replica_config *config, struct err *err)
	__attribute__((warn_unused_result));

/* The work of a turn; a hook of the loop, which its owner registers. */
void replica_turn(void *replica);

/* Gives up the snapshot that is being written; else stopping the loop waits for it. */
void replica_abandon_snapshot(struct replica *r);

/*
 * Answers all waiting calls with REPLICA_UNKNOWN. Call it after the loop has ended. NULL is fine.
 */
void replica_close(struct replica *r);

enum replica_result {
	REPLICA_DONE,
	REPLICA_NO_LEADER, /* it did not happen: there is no leader, or no quorum */
	REPLICA_BUSY, /* it did not happen: too much is waiting */
	REPLICA_NO_SPACE, /* it did not happen: the store is past its quota */
	REPLICA_TOO_LARGE, /* it did not happen: more than LIMIT_KV_ENTRY_BYTES */
	REPLICA_REFUSED, /* a change of members: replica_may_change says why */
	REPLICA_UNKNOWN, /* its time is over, and it may have happened, or still happen */
};

/* Called once, on the loop, maybe before replica_write returns; views are valid during the call. */
typedef void replica_done_fn(void *arg, enum replica_result result, const struct kv_reply *reply);

/*
 * Applies the entry, whose program kv_program_check accepts; time_ms is filled in. The entry is
 * encoded before this returns. The reply is NULL unless the result is REPLICA_DONE.
 */
void replica_write(struct replica *r, const struct kv_entry *entry, uint64_t timeout_ms,
		   replica_done_fn *done, void *arg);

/*
 * When it says DONE, replica_kv has all that was acknowledged to anybody before the call. The reply
 * is always NULL.
 */
void replica_read(struct replica *r, uint64_t timeout_ms, replica_done_fn *done, void *arg);

/*
 * Return whether this member cannot serve for the time being: it has had no leader for
 * leader_wait_ms, or it is far behind the others.
 */
bool replica_is_cut_off(const struct replica *r);

/* Forgets the waiting calls with that arg. Their writes may still happen. */
void replica_cancel(struct replica *r, const void *arg);

enum replica_alarm {
	REPLICA_ALARM_NO_SPACE = 1,
	REPLICA_ALARM_CORRUPT = 2 /* members that applied the same have not the same */
};

/* Raises or disarms the alarm of a member, through the log. The reply has the revision alone. */
void replica_set_alarm(struct replica *r, enum replica_alarm alarm, uint64_t member, bool is_on,
		       uint64_t timeout_ms, replica_done_fn *done, void *arg);

/* The store. Another one after replica_on_replaced; it changes between turns and calls alone. */
const struct kv *replica_kv(const struct replica *r);

/* Calls after each batch that was applied: watches read on. At most REPLICA_HOOKS_MAX. */
enum {
	REPLICA_HOOKS_MAX = 4
};
void replica_on_applied(struct replica *r, loop_fn *hook, void *arg);

/*
 * Calls when a snapshot of another member took the place of the store: replica_kv is the new one,
 * and the old one ends when the hook returns; no snapshot of it may be open then.
 */
void replica_on_replaced(struct replica *r, loop_fn *hook, void *arg);

/* Milliseconds that a lease has left, as this member sees it; -1 where there is none. */
int64_t replica_lease_left_ms(const struct replica *r, uint64_t lease);

struct replica_status {
	uint64_t cluster, self;
	uint64_t leader; /* 0: not known */
	uint64_t epoch, commit, applied; /* of the log */
	bool is_leader;
	bool is_removed; /* from the cluster, for good: it is of no use any more */
	const char *protocol;
	const struct cluster_members *members; /* valid until the next turn */
	/*
	 * The same, or for a member that starts what its log has last, decided or not: that may be
	 * the only word of where the others are now.
	 */
	const struct cluster_members *peers;
	uint64_t log_bytes, snapshot_index;
	uint64_t damaged; /* records of the log whose bodies were lost at the start */
	uint64_t quota_bytes;
	uint32_t waiting; /* writes and reads */
	uint64_t no_space[CORE_MEMBERS_MAX], corrupt[CORE_MEMBERS_MAX]; /* members, 0 ends */
};

void replica_status(const struct replica *r, struct replica_status *status);

/* Return the queue of pending writes (replica/writes.h), so that tests can observe batching. */
const struct replica_writes *replica_pending_writes(const struct replica *r);

/*
 * Asks another voter to lead, which shows in the status soon or not at all. -EPERM where this
 * member does not lead, -EINVAL where the other is no voter.
 */
int replica_move_leader(struct replica *r, uint64_t target) __attribute__((warn_unused_result));

/*
 * Why the members may not be changed so now; CLUSTER_OK: they may, or are as it wants them already.
 */
enum cluster_refusal replica_may_change(const struct replica *r,
					const struct cluster_change *change);

/*
 * Changes the members through the log, one change at a time: REPLICA_BUSY where another one is
 * under way here. A member that was added promotes itself when it has caught up. The reply is
 * always NULL.
 */
void replica_change(struct replica *r, const struct cluster_change *change, uint64_t timeout_ms,
		    replica_done_fn *done, void *arg);

/* What comes from the other members. */
void replica_on_link(struct replica *r, uint64_t peer, uint64_t session, bool is_up);
void replica_on_frame(struct replica *r, uint64_t peer, uint64_t session, uint8_t type,
		      struct span payload);
void replica_on_activity(struct replica *r, uint64_t peer, uint64_t session);

#endif
