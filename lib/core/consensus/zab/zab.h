/*
 * Internals of the Zab core, private to this directory. Comments cite these sources:
 *
 * - "paper": Junqueira, Reed and Serafini, Zab: High-performance broadcast for primary-backup
 *   systems (DSN 2011).
 * - "Medeiros": Medeiros, ZooKeeper's atomic broadcast protocol (2012), on ZooKeeper's behavior.
 *
 * Zab calls a member's log its history. The protocol has four phases:
 *
 * - Election picks the member with the most recent history. A wrong result costs time, not safety.
 * - Discovery: FOLLOWERINFO reports the last epoch promised, LEADERINFO proposes a higher one, and
 *   ACKEPOCH promises it and reports where the follower's history ends.
 * - Synchronization: TRUNC, DIFF or a snapshot makes the follower's history equal to the leader's.
 *   NEWLEADER follows. Once a quorum acknowledges it, the whole history is committed and the leader
 *   sends UPTODATE.
 * - Broadcast: PROPOSE, ACK and COMMIT.
 *
 * Zab identifies an entry by a zxid, the pair (epoch, counter). Here, an entry stores only its
 * epoch, and the counter is its offset from the epoch's first entry. That first entry is NEWLEADER,
 * which is logged like any other entry. What the paper calls a member's current epoch is therefore
 * simply the epoch of its last entry, and it cannot become durable before the history that precedes
 * it. ZooKeeper kept the current epoch in a separate file, and lost entries as a result
 * (ZOOKEEPER-4643).
 *
 * If an entry is corrupt on disk, the member's history stops before that entry, and the field
 * `claim` records how far the history once extended. Until a leader has resent the missing entries,
 * the member does not lead, and does not support a leader whose history is older than `claim`
 * (Alagappan et al., Protocol-Aware Recovery, FAST 2018).
 *
 * A new configuration (member list) takes effect as soon as it is in the history. Only one voter
 * changes at a time, and only after NEWLEADER is committed. Every majority that promises an epoch
 * or acknowledges an entry therefore intersects every majority of the previous configuration
 * (Ongaro's thesis, 4.1 and its erratum, with promises in place of votes).
 *
 * Event handlers only update the state and mark work as pending. emit.c then turns the pending work
 * into effects for the host, such as records to store and messages to send.
 */
#ifndef CORE_CONSENSUS_ZAB_ZAB_H
#define CORE_CONSENSUS_ZAB_ZAB_H

#include "core/consensus/core.h"
#include "core/consensus/log.h"
#include "core/consensus/log_members.h"
#include "core/consensus/progress.h"
#include "core/consensus/reads.h"
#include "core/consensus/snapshots.h"

/* Roles from ZAB_DISCOVERY onward belong to a prospective or established leader. */
enum zab_role {
	ZAB_LOOKING,
	ZAB_FOLLOWING,
	ZAB_DISCOVERY, /* waiting for FOLLOWERINFO from a quorum */
	ZAB_PROMISE, /* waiting for ACKEPOCH from a quorum */
	ZAB_SYNC, /* waiting for a quorum to acknowledge NEWLEADER */
	ZAB_BROADCAST
};

enum zab_type {
	ZAB_VOTE = 1,
	ZAB_FOLLOWERINFO,
	ZAB_LEADERINFO,
	ZAB_ACKEPOCH,
	ZAB_TRUNC,
	ZAB_DIFF, /* entries of old epochs */
	ZAB_NEWLEADER, /* the first entry of the leader's epoch */
	ZAB_UPTODATE,
	ZAB_PROPOSE, /* entries of the leader's epoch */
	ZAB_ACK,
	ZAB_COMMIT,
	ZAB_PING,
	ZAB_PONG,
	ZAB_LEAVE, /* leadership transfer: follow member `id` */
	ZAB_TYPES
};

/* A message without entries. Fields that a type does not use are 0. */
struct zab_head {
	enum zab_type type;
	bool is_leading; /* VOTE: the sender is the leader */
	bool is_new; /* ACKEPOCH: a first promise, to a leader whose history is recent enough */
	bool is_end; /* ACKEPOCH: the history ends at index, rather than only containing it */
	uint64_t cluster, from;
	uint64_t promised; /* the last epoch that the sender promised or leads */
	uint64_t sync; /* the follower's sequence number for this synchronization */
	uint64_t index, epoch; /* a history position; with entries, the index before the first */
	uint64_t id; /* VOTE: the candidate; LEAVE: the successor */
	uint64_t round; /* VOTE: election round; PING, PONG: read round */
	uint64_t commit;
};

struct zab_message {
	struct zab_head head;
	uint32_t count;
	struct core_entry entries[CORE_BATCH_ENTRIES_MAX]; /* blob is NULL; see sizes */
	uint32_t sizes[CORE_BATCH_ENTRIES_MAX];
};

/*
 * A vote for member `id`, whose history ends at (epoch, index). Votes are ordered by epoch, then
 * index, then id. The struct also represents a plain history position, usually with an id of 0.
 */
struct zab_vote {
	uint64_t epoch, index, id;
};

/* The leader's view of a follower's progress through discovery and synchronization. */
enum zab_phase {
	ZAB_ABSENT,
	ZAB_JOINED, /* FOLLOWERINFO received */
	ZAB_ASKED, /* LEADERINFO, TRUNC or a snapshot sent; waiting for ACKEPOCH */
	ZAB_MATCHING, /* searching for the point where the histories match */
	ZAB_BEHIND, /* needs a snapshot that ends after stuck_at */
	ZAB_STREAMING /* its history is a prefix of the leader's; sending entries */
};

struct zab_peer {
	uint64_t id; /* 0: unused entry */
	uint64_t session;
	bool is_up;
	bool is_silent; /* it timed out as leader and has sent nothing since */
	/* The peer's vote while it is looking for a leader. round is 0 otherwise. */
	uint64_t round;
	struct zab_vote vote;
	/* Used by the leader. */
	enum zab_phase phase;
	uint64_t sync;
	bool has_promised, is_uptodate, is_end;
	/* The position that the peer last reported. end.id is the peer's ID, or 0 if unknown. */
	struct zab_vote end;
	uint64_t load_index; /* index whose epoch must be loaded from disk; 0: none */
	uint64_t stuck_at; /* ZAB_BEHIND: the histories match at most up to this index */
	uint64_t round_acked;
	struct core_progress progress;
	/* Pending messages in order, at most one of each type. */
	uint32_t owed_count;
	struct zab_head owed[ZAB_TYPES];
};

enum {
	ZAB_JUMP_MAX = 1 << 24, /* like CORE_JUMP_MAX, but for Zab's 32-bit epochs */
	ZAB_PEERS_MAX = 2 * CORE_MEMBERS_MAX
};

struct zab {
	struct core_config config;
	uint64_t now_ms, random_state; /* the latter for base/splitmix */
	bool is_started;
	/*
	 * Persistent state. promised is f.p in the paper. cut is the last index kept by a
	 * truncation that must be persisted, or UINT64_MAX.
	 */
	uint64_t promised, cut;
	bool owes_state;
	/* Volatile state. */
	enum zab_role role;
	uint64_t leader; /* the leader, which may be this member; 0: looking */
	bool is_uptodate; /* this follower has received UPTODATE */
	uint64_t emitted_leader, emitted_epoch; /* as last reported by CORE_ROLE */
	uint64_t sync; /* sequence number of this follower's latest synchronization */
	uint64_t seen; /* highest epoch known to have been promised by any member */
	uint64_t commit, commit_emitted, applied;
	uint64_t deadline_ms, settle_deadline_ms; /* UINT64_MAX: none */
	/* Election. */
	uint64_t round;
	struct zab_vote vote, claim;
	struct log_members members;
	/* Log and storage. */
	struct log log;
	uint64_t seq, state_seq;
	struct snapshots snapshots;
	uint64_t snapshot_index; /* of the latest snapshot */
	/* Leader state. */
	uint64_t start; /* index of NEWLEADER, the first entry of this epoch */
	uint64_t heartbeat_deadline_ms, quorum_deadline_ms;
	uint64_t transfer_to, transfer_deadline_ms;
	struct zab_peer peers[ZAB_PEERS_MAX];
	struct reads reads;
	/* The result of CORE_LOADED, valid only during that step. */
	uint64_t loaded_for;
	const struct core_entry *loaded;
	uint32_t loaded_count;
};

extern const struct core_ops zab_ops;

/* Return true if this member is the leader, or the prospective leader. */
static inline bool zab_is_leading(const struct zab *z)
{
	return z->role >= ZAB_DISCOVERY;
}

/* Return true if this member leads and has completed discovery, so that it sends entries. */
static inline bool zab_is_replicating(const struct zab *z)
{
	return z->role >= ZAB_SYNC;
}

/* message.c */

/* Decode a message head. Return false if it is malformed. */
bool zab_decode(const uint8_t *head, size_t size, struct zab_message *out);

/* Encode a message into head, which must be large enough, and return its length. */
size_t zab_encode(const struct zab_head *h, const struct core_entry *entries, uint32_t count,
		  uint8_t *head, size_t cap);

/* check.c */

/* Assert the cheap invariants that hold after every step. */
void zab_check(const struct zab *z);

/* Implement core_ops.check_invariants. */
const char *zab_check_invariants(const void *self);

/* describe.c */

/* Implement core_ops.describe. */
size_t zab_describe(const uint8_t *head, size_t size, char *text, size_t cap);

/* election.c */

/* Stop leading or following, and start the next election round. */
void zab_start_election(struct zab *z);

/* Recompute this member's vote, broadcast it if it changed, and check for a winner. */
void zab_revote(struct zab *z);

/* Queue this member's current vote for a peer. */
void zab_send_vote(struct zab *z, struct zab_peer *to);

/* Handle a peer's vote, in any role. */
void zab_on_vote(struct zab *z, struct zab_peer *from, const struct zab_head *head);

/* Run the election timers. */
void zab_tick_looking(struct zab *z);

/* Return the most recent position that this member has ever held, including damaged entries. */
struct zab_vote zab_end(const struct zab *z);

/* Return true if a is ordered after b. */
bool zab_is_newer(const struct zab_vote *a, const struct zab_vote *b);

/* follower.c */

/* Follow leader and send it FOLLOWERINFO, or start an election if it is unreachable. */
void zab_follow(struct zab *z, uint64_t leader);

/* Start an election after the leader timed out, without waiting for that leader's vote. */
void zab_suspect(struct zab *z);

/* Handle a message from a leader. Ignore it unless it belongs to the current synchronization. */
void zab_on_leader(struct zab *z, const struct zab_message *m, const struct core_event *event);

/* Remove the entries from index onward, which must be uncommitted. */
void zab_truncate(struct zab *z, uint64_t index);

/*
 * Return the highest index, at most `index`, whose epoch is at most `epoch`. The search stops at
 * the base or at an epoch that is not in memory.
 */
uint64_t zab_find(const struct log *log, uint64_t index, uint64_t epoch);

/* snapshot.c */

/* Handle CORE_SNAPSHOT. */
void zab_on_snapshot(struct zab *z, const struct core_event *event);

/* leader.c */

/* Become the prospective leader and start discovery. */
void zab_lead(struct zab *z);

/* End this epoch and direct the followers to successor, which may be this member. */
void zab_leave(struct zab *z, uint64_t successor);

/* Handle FOLLOWERINFO, ACKEPOCH, ACK or PONG. */
void zab_on_follower(struct zab *z, struct zab_peer *from, const struct zab_head *head);

/* Find where a follower's history diverges from the leader's, and set its phase accordingly. */
void zab_match(struct zab *z, struct zab_peer *p);

/* Continue zab_match at position. The histories are known to differ at every later index. */
void zab_match_from(struct zab *z, struct zab_peer *p, uint64_t position);

/* Record that the log cannot advance this follower beyond index, so it needs a snapshot. */
void zab_mark_behind(struct zab_peer *p, uint64_t index);

/* Commit the entries that are durable on a quorum. A removed leader may step down as a result. */
void zab_advance_commit(struct zab *z);

/* Run the leader's timers: quorum check, discovery and transfer timeouts, and heartbeat. */
void zab_tick_leader(struct zab *z);

/* serve.c */

/* Handle CORE_PROPOSE and emit its outcome. */
void zab_propose(struct zab *z, const struct core_event *event, struct core_out *out);

/* Handle CORE_READ by queuing or rejecting the read. */
void zab_read(struct zab *z, const struct core_event *event, struct core_out *out);

/* Start the next read round if one is needed and the previous one is confirmed. */
void zab_confirm_reads(struct zab *z);
reads_confirmed zab_has_confirmed;

/* Start a leadership transfer. Do nothing unless this is the leader and target is a voter. */
void zab_transfer(struct zab *z, uint64_t target);

/* Append an entry of the leader's epoch to its history. */
void zab_append_own(struct zab *z, enum core_kind kind, const struct core_blob *blob);

/* members.c */

/* Query the latest configuration in the history. */
bool zab_is_voter(const struct zab *z, uint64_t id);
bool zab_is_member(const struct zab *z, uint64_t id);

/*
 * Return true if this member is eligible to lead: it is a voter, has lost no entries, is not
 * installing a snapshot, and the epochs are not exhausted.
 */
bool zab_may_lead(const struct zab *z);

/* Return the peer with this ID, or NULL. */
struct zab_peer *zab_peer(struct zab *z, uint64_t id);

/* Find or create the peer with this ID. Return NULL if the table is full. */
struct zab_peer *zab_peer_make(struct zab *z, uint64_t id);

/* Update the configuration (see log_members.h) and create a peer for every member. */
void zab_members_appended(struct zab *z, const struct core_entry *entry);
void zab_members_truncated(struct zab *z, uint64_t index);
void zab_members_restored(struct zab *z, uint64_t index, const struct core_members *members);
/*
 * zab_has_quorum returns true if predicate holds for a majority of the voters. The predicate
 * receives a NULL peer for this member.
 */
typedef bool zab_quorum_fn(const struct zab *z, const struct zab_peer *peer, uint64_t arg);
bool zab_has_quorum(const struct zab *z, zab_quorum_fn *predicate, uint64_t arg);

/* emit.c */

/* Emit all pending effects that fit. If is_more, defer messages to the next step. */
void zab_emit(struct zab *z, struct core_out *out, bool is_more);

/* Return the leader to report to clients, or 0 until synchronization is complete. */
uint64_t zab_known_leader(const struct zab *z);

/* Append a message to a peer's queue, and remove any queued message of the same type. */
void zab_queue_message(struct zab *z, struct zab_peer *to, struct zab_head head);

#endif
