/*
 * The inside of the Zab core, for the files of this folder alone. Sources: Junqueira, Reed and
 * Serafini, Zab: High-performance broadcast for primary-backup systems (DSN 2011), "paper";
 * Medeiros, ZooKeeper's atomic broadcast protocol (2012), "Medeiros", for what ZooKeeper does.
 *
 * election: votes find who has the newest history; a wrong guess costs time, never safety.
 * discovery: FOLLOWERINFO tells the leader which epochs were promised, LEADERINFO names a higher
 *	one, ACKEPOCH promises it and says where the follower's history ends.
 * synchronisation: TRUNC, DIFF or a snapshot makes the follower's history the leader's, then comes
 *	NEWLEADER; a quorum of its acknowledgements commits the whole, and UPTODATE says so.
 * broadcast: PROPOSE, ACK, COMMIT.
 *
 * A zxid is (epoch, counter). Entries carry the epoch, and the counter is how far the index lies
 * behind the first one of the epoch. NEWLEADER is that first one, a record like any other: so the
 * epoch of the last entry is the paper's current epoch, and can never be durable before the history
 * that it stands for (ZooKeeper kept it in a file of its own and lost entries: ZOOKEEPER-4643).
 *
 * A history ends in front of its first damaged entry. What was there once is remembered in `claim`:
 * who has less than it claimed neither leads nor helps anybody with less into the lead, until the
 * leader has sent it again (Alagappan et al., Protocol-Aware Recovery, FAST 2018).
 *
 * Membership: the latest configuration in the history rules from the moment it is there. One voter
 * changes at a time, and none before NEWLEADER is committed, so that each majority that promises an
 * epoch or acknowledges an entry meets each one of the configuration before (the argument of
 * Ongaro's thesis, 4.1 with its erratum; a promise stands for a vote there).
 *
 * Handlers change the state and note what is owed; emit.c turns what is owed into effects.
 */
#ifndef CORE_CONSENSUS_ZAB_ZAB_H
#define CORE_CONSENSUS_ZAB_ZAB_H

#include "core/consensus/core.h"
#include "core/consensus/log.h"
#include "core/consensus/log_members.h"
#include "core/consensus/progress.h"
#include "core/consensus/reads.h"
#include "core/consensus/snapshots.h"

/* From ZAB_DISCOVERY on a member leads, or tries to. */
enum zab_role {
	ZAB_LOOKING,
	ZAB_FOLLOWING,
	ZAB_DISCOVERY, /* waits for the FOLLOWERINFO of a quorum */
	ZAB_PROMISE, /* waits for the ACKEPOCH of a quorum */
	ZAB_SYNC, /* waits for the acknowledgements of NEWLEADER */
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
	ZAB_LEAVE, /* follow another leader: id */
	ZAB_TYPES
};

/* A message without entries. Fields that a type does not use are 0. */
struct zab_head {
	enum zab_type type;
	bool is_leading; /* VOTE: the sender leads */
	bool is_new; /* ACKEPOCH: a promise never given before, and to a history as new as ours */
	bool is_end; /* ACKEPOCH: the history ends at index; else it only has that place */
	uint64_t cluster, from;
	uint64_t promised; /* epoch of the sender; a leader's own one */
	uint64_t sync; /* the follower's number of this synchronisation */
	uint64_t index, epoch; /* a place in a history; entries: the index before the first */
	uint64_t id; /* VOTE: for whom; LEAVE: to whom */
	uint64_t round; /* VOTE: of the election; PING, PONG: of reads */
	uint64_t commit;
};

struct zab_message {
	struct zab_head head;
	uint32_t count;
	struct core_entry entries[CORE_BATCH_ENTRIES_MAX]; /* blob NULL, its size in sizes */
	uint32_t sizes[CORE_BATCH_ENTRIES_MAX];
};

/* A vote, or the end of a history with the id 0; the order is by epoch, index, id. */
struct zab_vote {
	uint64_t epoch, index, id;
};

/* How far another member has come as our follower. */
enum zab_phase {
	ZAB_ABSENT,
	ZAB_JOINED, /* FOLLOWERINFO is here */
	ZAB_ASKED, /* LEADERINFO, TRUNC or a snapshot is out: ACKEPOCH must come */
	ZAB_MATCHING, /* where the histories meet is to be found */
	ZAB_BEHIND, /* only a snapshot helps */
	ZAB_STREAMING /* its history is a part of ours, and entries follow */
};

struct zab_peer {
	uint64_t id; /* 0: free */
	uint64_t session;
	bool is_up;
	bool is_silent; /* it led and was not heard in time; until it speaks again */
	/* its vote while it looks for a leader; round 0: it does not */
	uint64_t round;
	struct zab_vote vote;
	/* as our follower */
	enum zab_phase phase;
	uint64_t sync;
	bool has_promised, is_uptodate, is_end;
	struct zab_vote end; /* of its history, or a place in it; id 0: not known */
	uint64_t load; /* index whose epoch only the disk knows; 0: none */
	uint64_t round_acked;
	struct core_progress progress;
	/* messages to it, in order, the latest of each type */
	uint32_t owed_count;
	struct zab_head owed[ZAB_TYPES];
};

enum {
	ZAB_JUMP_MAX = 1 << 24, /* as CORE_JUMP_MAX, for an epoch has 32 bits here */
	ZAB_PEERS_MAX = 2 * CORE_MEMBERS_MAX
};

struct zab {
	struct core_config config;
	uint64_t now_ms, draws; /* the state of base/splitmix */
	bool is_started;
	/* hard state: the epoch promised (paper: f.p), and from where on a log that was cut is void
	 */
	uint64_t promised, cut;
	bool owes_state;
	/* volatile */
	enum zab_role role;
	uint64_t leader; /* whom we follow, or ourselves; 0: looking */
	bool is_uptodate; /* as a follower: UPTODATE came */
	uint64_t emitted_leader, emitted_epoch; /* by CORE_ROLE */
	uint64_t sync; /* number of our latest synchronisation as a follower */
	uint64_t seen; /* the highest epoch that anybody has promised */
	uint64_t commit, commit_emitted, applied;
	uint64_t deadline_ms, settle_ms; /* UINT64_MAX: none */
	/* election */
	uint64_t round;
	struct zab_vote vote, claim;
	struct log_members members;
	/* log and disk */
	struct log log;
	uint64_t seq, state_seq;
	struct snapshots snapshots;
	/* leading */
	uint64_t start; /* index of NEWLEADER, the first entry of our epoch */
	uint64_t heartbeat_ms, quorum_ms; /* deadlines */
	uint64_t transfer_to, transfer_ms;
	struct zab_peer peers[ZAB_PEERS_MAX];
	struct reads reads;
	/* what CORE_LOADED brought, while its step lasts */
	uint64_t loaded_for;
	const struct core_entry *loaded;
	uint32_t loaded_count;
};

extern const struct core_ops zab_ops;

/* message.c */
bool zab_decode(const uint8_t *head, size_t size, struct zab_message *out);
size_t zab_encode(const struct zab_head *h, const struct core_entry *entries, uint32_t count,
		  uint8_t *head, size_t cap);

/* check.c */
void zab_check(const struct zab *z);
const char *zab_check_invariants(const void *self);

/* describe.c */
size_t zab_describe(const uint8_t *head, size_t size, char *text, size_t cap);

/* election.c */
void zab_look(struct zab *z);
void zab_revote(struct zab *z);
void zab_send_vote(struct zab *z, struct zab_peer *to);
void zab_on_vote(struct zab *z, struct zab_peer *from, const struct zab_head *m);
void zab_tick_looking(struct zab *z);
struct zab_vote zab_end(const struct zab *z);
bool zab_is_newer(const struct zab_vote *a, const struct zab_vote *b);

/* follower.c */
void zab_follow(struct zab *z, uint64_t leader);
void zab_suspect(struct zab *z);
void zab_on_leader(struct zab *z, const struct zab_message *m, const struct core_event *event);
void zab_truncate(struct zab *z, uint64_t index);
uint64_t zab_find(const struct log *log, uint64_t index, uint64_t epoch);

/* snapshot.c */
void zab_on_snapshot(struct zab *z, const struct core_event *event);

/* leader.c */
void zab_lead(struct zab *z);
void zab_leave(struct zab *z, uint64_t successor);
void zab_on_follower(struct zab *z, struct zab_peer *from, const struct zab_head *m);
void zab_match(struct zab *z, struct zab_peer *p);
void zab_advance_commit(struct zab *z);
void zab_tick_leader(struct zab *z);

/* serve.c */
void zab_propose(struct zab *z, const struct core_event *event, struct core_out *out);
void zab_read(struct zab *z, const struct core_event *event, struct core_out *out);
void zab_confirm_reads(struct zab *z);
reads_confirmed zab_has_confirmed;
void zab_transfer(struct zab *z, uint64_t target);
void zab_append_own(struct zab *z, enum core_kind kind, const struct core_blob *blob);

/* members.c */
bool zab_is_voter(const struct zab *z, uint64_t id);
bool zab_is_member(const struct zab *z, uint64_t id);
bool zab_may_lead(const struct zab *z);
struct zab_peer *zab_peer(struct zab *z, uint64_t id); /* NULL: not known */
struct zab_peer *zab_peer_make(struct zab *z, uint64_t id); /* NULL: no room */
void zab_members_appended(struct zab *z, const struct core_entry *entry);
void zab_members_truncated(struct zab *z, uint64_t index);
void zab_members_restored(struct zab *z, uint64_t index, const struct core_members *members);
/* Whether a quorum of voters says yes; peer is NULL for ourselves. */
typedef bool zab_quorum_fn(const struct zab *z, const struct zab_peer *peer, uint64_t arg);
bool zab_has_quorum(const struct zab *z, zab_quorum_fn *predicate, uint64_t arg);

/* emit.c */
void zab_emit(struct zab *z, struct core_out *out, bool is_more);

/* Whom to name to clients: who leads and is served by a quorum, or 0. */
uint64_t zab_known_leader(const struct zab *z);

/* Owes a message to a peer, behind the others; an older one of its type is void. */
void zab_owe(struct zab *z, struct zab_peer *to, struct zab_head head);

#endif
