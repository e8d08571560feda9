/*
 * What a replica is made of; private to lib/replica.
 *
 * Effects of the core are carried out at once, or held until the record that they depend on is
 * durable. Records gather until the end of the turn and go to disk together.
 */
#ifndef REPLICA_STATE_H
#define REPLICA_STATE_H

#include "base/buf.h"
#include "core/cluster/blob.h"
#include "core/cluster/lease_timers.h"
#include "core/cluster/state.h"
#include "replica/replica.h"
#include "storage/wal.h"

enum {
	REPLICA_WINDOW = 4096, /* entries that the core has at hand */
	REPLICA_MIRROR = 2 * REPLICA_WINDOW, /* and that we know */
	REPLICA_LOG_BYTES = 4 << 20, /* of their bodies in memory */
	REPLICA_HASHES = 2048, /* latest ones, so that members can still compare them */
	REPLICA_BATCH_BYTES = 256 << 10, /* a batch of this size takes no more */
	REPLICA_BATCHES_OUT = 4, /* own batches on their way before the next one waits and grows */
	REPLICA_APART_MS = 3, /* so long behind the latest batch the next one leaves in any case */
	REPLICA_GATHER_MS = 1, /* for clients that were just answered to write again */
	REPLICA_WAITING_MAX = 1 << 16, /* writes and reads */
	REPLICA_WAITING_BYTES = 64 << 20, /* of writes */
	REPLICA_RESEND_MS = 1000, /* then twice as long, and so on */
	REPLICA_SLOW_BYTES = 100, /* a millisecond over the slowest links */
	REPLICA_FOREIGN_MAX = 1024, /* batches of others that wait for room */
	REPLICA_CHECK_MS = 100, /* between checks for calls that have waited too long */
	REPLICA_SESSIONS = 2 * CORE_MEMBERS_MAX,
	REPLICA_NUMBERS = 2 /* at the start of a frame */
};

enum replica_frame {
	REPLICA_FRAME_CORE = REPLICA_FRAME_FIRST, /* a message of the core with its payloads */
	REPLICA_FRAME_BATCH, /* a batch that the receiver may propose */
	REPLICA_FRAME_READ, /* u64 id: how far is the log? */
	REPLICA_FRAME_READ_OK, /* u64 id, u64 index */
	REPLICA_FRAME_OFFER, /* of a snapshot, and the two that follow it: replica_transfer.c */
	REPLICA_FRAME_WANT,
	REPLICA_FRAME_CHUNK,
	REPLICA_FRAME_MEMBERS, /* a configuration to propose, and the next: replica_members.c */
	REPLICA_FRAME_REMOVED,
	REPLICA_FRAME_HASH, /* of the store at an index: replica_check.c */
	REPLICA_FRAME_ENTRIES, /* which ones the sender can read: replica_limit.c */
};

/* What a cookie of the core is about: its two lowest bits. */
enum replica_cookie {
	REPLICA_COOKIE_BATCH, /* with the batch's number */
	REPLICA_COOKIE_FOREIGN,
	REPLICA_COOKIE_READ, /* with the round's id */
	REPLICA_COOKIE_QUESTION
};

/* A call that waits for an answer; done is NULL after it. */
struct replica_waiter {
	replica_done_fn *done;
	void *arg;
	uint64_t deadline_ms;
};

struct replica_waiters {
	struct replica_waiter *all;
	uint32_t count, left; /* left: not answered yet */
	size_t cap;
};

/* Own writes that travel together; the n-th waiter waits for the n-th item. */
struct replica_batch {
	struct replica_batch *next;
	uint64_t number;
	const struct core_blob *blob;
	struct replica_waiters waiters;
	bool is_submitted; /* to the core or to the leader, in this epoch */
	bool was_submitted; /* ever */
	uint64_t submitted_ms;
	uint32_t resends; /* to the present leader */
};

/* Own reads that share one question. */
struct replica_round {
	struct replica_round *next;
	uint64_t id;
	struct replica_waiters waiters;
	bool is_submitted, has_index;
	uint64_t index, submitted_ms;
};

/* How far the log was when this member last asked; id 0: it has no reason to. */
struct replica_lag {
	uint64_t id, asked_ms;
	uint64_t index; /* 0: there is no answer yet */
};

/* A question of another member. */
struct replica_question {
	uint64_t cookie, peer, session, id;
};

/* An effect that waits for the disk, with copies of what it points to behind it. */
struct replica_held {
	struct replica_held *next;
	struct core_effect effect;
};

struct replica_foreign {
	struct replica_foreign *next;
	const struct core_blob *blob;
};

/* A change of members that a call waits for; done is NULL if there is none. */
struct replica_change {
	struct cluster_change what;
	replica_done_fn *done;
	void *arg;
	uint64_t deadline_ms;
};

enum {
	REPLICA_CHANGE_ASKED, /* by a client */
	REPLICA_CHANGE_OWN, /* this member introduces itself */
	REPLICA_CHANGES
};

/* Stores differ: what each member has at an index, this one first. */
struct replica_hash_vote {
	uint64_t index, end_ms; /* index 0: there is none */
	uint32_t count;
	struct {
		uint64_t member, hash;
	} votes[CORE_MEMBERS_MAX];
};

struct replica_hook {
	loop_fn *call;
	void *arg;
};

struct replica {
	struct replica_config config;
	const struct core_ops *ops;
	void *core;
	struct core_out out;
	struct loop_timer *timer;
	bool is_open, has_failed;
	/* leadership as the core says it */
	uint64_t leader, epoch;
	bool is_leader;
	uint64_t leader_lost_ms; /* since when there is none; 0: there is one */
	uint64_t sessions[REPLICA_SESSIONS][2]; /* peer and session of the links that are up */
	uint8_t last_entries[REPLICA_SESSIONS]; /* of each of them; 0: it has not said */
	/* the log: bodies by index, records on their way to disk */
	struct core_entry mirror[REPLICA_MIRROR];
	struct core_entry old; /* read from the log while a newer one has its place in the mirror */
	uint64_t body_bytes, forget_next; /* bodies below it were forgotten */
	uint64_t commit;
	struct wal *wal;
	struct wal_record *records;
	const struct core_blob **record_blobs;
	size_t record_count, record_cap;
	struct buf states; /* of the records */
	uint64_t seq, persisted_seq, sync_seq; /* named, on disk, being synced */
	struct wal_sync sync;
	bool is_syncing;
	struct wal_maintenance maintenance;
	struct buf body; /* of wal_read */
	struct replica_held *held, **held_end;
	struct core_effect *loads; /* CORE_LOAD that wait for the end of the step */
	size_t load_count, load_cap;
	/* writes */
	struct buf items; /* of the batch that is open */
	struct replica_waiters opening;
	struct replica_batch *batches, **batches_end; /* sealed, oldest first */
	uint64_t waiting_bytes, next_batch;
	uint64_t sealed_ms, applied_ms; /* the latest ones */
	uint32_t recent_writes; /* writes that waited when one was applied, its own among them */
	uint32_t waiting; /* writes and reads, as of the last turn */
	struct replica_foreign *foreign, **foreign_end;
	uint32_t foreign_count;
	bool was_refused; /* the proposal that is being stepped */
	/* reads */
	struct replica_waiters asking;
	struct replica_round *rounds; /* oldest first */
	struct replica_question *questions;
	size_t question_count, question_cap;
	uint64_t next_cookie;
	struct replica_lag lag;
	/* the state machine */
	struct cluster_state state;
	struct cluster_members members; /* as state.config says, or as the cluster began */
	struct replica_change changes[REPLICA_CHANGES];
	struct cluster_members noted; /* the latest ones in the log when this member started */
	uint64_t noted_index; /* of their entry; 0: there was none */
	uint64_t config_index; /* where the log has its latest configuration entry, or had it */
	uint64_t noop_ms; /* when an idle log is moved past it */
	bool has_joined; /* the members that were applied have this one */
	bool is_removed; /* and then had it no more */
	bool is_unknown; /* the others do not know this member as it is */
	bool is_catching_up; /* a read tells how far this member is */
	struct kv_reply reply;
	struct {
		uint64_t index, hash;
	} hashes[REPLICA_HASHES];
	struct replica_hook on_applied[REPLICA_HOOKS_MAX], on_replaced[REPLICA_HOOKS_MAX];
	/* snapshots */
	uint64_t snapshot_index, snapshot_bytes, log_bytes; /* log: since the last one was begun */
	uint64_t damaged; /* records of the log, at the start */
	uint64_t older_index; /* the snapshot before it, which the log still goes on from */
	struct replica_saving *saving;
	struct replica_sending *sending;
	uint64_t sent_ms; /* when the last one of them ended, well or not */
	struct replica_receiving *receiving;
	bool awaits_install; /* the core wants what was received */
	/* what the leader sees to */
	struct lease_timers *leases;
	uint64_t wake_ms, check_ms, duty_ms;
	uint64_t duty_revision; /* the next look comes sooner where this is reached */
	uint64_t turn_ms, still_ms; /* the latest turn; time that the core never saw */
	uint64_t pace_ms; /* election_ms, as the core has it now */
	struct {
		uint64_t ms, revision;
	} ages[16]; /* when which revision was the latest; oldest first */
	uint32_t age_count;
	uint64_t pressed_revision; /* to which the store was last compacted for want of room */
	uint32_t presses; /* how often that was not enough */
	struct replica_hash_vote hash_vote;
	uint64_t hash_check_ms;
};

/* replica_step.c */
void replica_step(struct replica *r, struct core_event event);
void replica_load(struct replica *r); /* what the core asked for in its steps */
void replica_flush(struct replica *r);
void replica_note_base(struct replica *r, uint64_t index);
void replica_fail(struct replica *r, const char *what, int error);
/* The entry with its body; NULL where the replica failed over it. */
const struct core_entry *replica_entry(struct replica *r, uint64_t index);
void replica_recall(struct replica *r, const struct core_entry *entry); /* its body, if forgotten */
void replica_keep(struct replica *r, const struct core_entry *entry);
void replica_forget_bodies(struct replica *r, uint64_t last); /* past what memory may hold */
void replica_release_log(struct replica *r);

/* replica_clock.c */
uint64_t replica_core_ms(struct replica *r); /* now, as the core has it */
uint64_t replica_core_deadline(const struct replica *r); /* when it wants to wake, by the loop */
void replica_keep_pace(struct replica *r); /* of elections with the links */

/* replica_send.c */
void replica_send_core(struct replica *r, const struct core_effect *e);
/* Up to REPLICA_NUMBERS numbers of 64 bits, and the bytes behind them. */
void replica_send(struct replica *r, uint64_t peer, uint64_t session, enum replica_frame type,
		  const uint64_t *numbers, size_t count, struct span bytes);
uint64_t replica_session(const struct replica *r, uint64_t peer); /* 0: no link */

/* replica_write.c */
void replica_submit_writes(struct replica *r);
uint64_t replica_seal_ms(const struct replica *r);
/* Takes the batch off the list; NULL if no call waits for it. Free it with the next. */
struct replica_batch *replica_batch_remove(struct replica *r, uint64_t number);
void replica_batch_free(struct replica_batch *batch);
void replica_add_foreign(struct replica *r, struct span payload);
void replica_expire_writes(struct replica *r);
void replica_resubmit_writes(
	struct replica *r); /* leadership has changed: all that waits goes anew */
void replica_drop_applied(struct replica *r); /* what a snapshot says was applied */
void replica_release_writes(struct replica *r);

void replica_on_refused(struct replica *r, uint64_t cookie); /* of a read too */

/* replica_read.c */
void replica_submit_reads(struct replica *r);
void replica_answer_reads(struct replica *r);
bool replica_may_answer_reads(const struct replica *r);
void replica_on_read_ok(struct replica *r, uint64_t cookie, uint64_t index);
void replica_on_question(struct replica *r, uint64_t peer, uint64_t session, struct span payload);
void replica_on_answer(struct replica *r, struct span payload);
void replica_read_refused(struct replica *r, uint64_t cookie);
void replica_reask(struct replica *r);
void replica_send_question(struct replica *r, uint64_t id); /* to the leader */
void replica_expire_reads(struct replica *r);
void replica_release_reads(struct replica *r);

/* replica_lag.c */
void replica_ask_lag(struct replica *r); /* after a change of leaders */
void replica_note_lag(struct replica *r); /* more was applied, or the answer came */
bool replica_may_lag(const struct replica *r); /* what is given now may be answered very late */
bool replica_lags(const struct replica *r); /* it would be */

/* replica_wait.c */
void replica_wait(struct replica_waiters *w, replica_done_fn *done, void *arg,
		  uint64_t deadline_ms);
void replica_answer(struct replica_waiters *w, uint32_t at, enum replica_result result,
		    const struct kv_reply *reply);
void replica_answer_all(struct replica_waiters *w, enum replica_result result);
void replica_answer_late(struct replica_waiters *w, uint64_t now_ms, enum replica_result result);
void replica_forget(struct replica_waiters *w, const void *arg);

/* replica_apply.c */
void replica_apply(struct replica *r);

/* replica_members.c */
void replica_members_open(struct replica *r);
void replica_read_members(struct replica *r); /* as the state has them now */
void replica_note_members(struct replica *r, const struct core_entry *entry); /* of the log */
bool replica_members_wait(const struct replica *r); /* for replica_keep_members */
void replica_keep_members(struct replica *r);
void replica_send_removal(struct replica *r, uint64_t peer, uint64_t session);
void replica_on_members(struct replica *r, struct span payload);
void replica_on_removed(struct replica *r, uint64_t peer, struct span payload);
void replica_forget_change(struct replica *r, const void *arg);
void replica_release_changes(struct replica *r);

/* replica_snapshot.c */
void replica_start_snapshot(struct replica *r); /* where it is time for one */
void replica_release_snapshot(struct replica *r);

/* replica_transfer.c */
void replica_send_snapshot(struct replica *r, const struct core_effect *e);
void replica_install(struct replica *r, const struct core_effect *e);
void replica_on_offer(struct replica *r, uint64_t peer, uint64_t session, struct span payload);
void replica_on_want(struct replica *r, uint64_t peer, struct span payload);
void replica_on_chunk(struct replica *r, uint64_t peer, struct span payload);
void replica_link_lost(struct replica *r, uint64_t peer, uint64_t session);
void replica_release_transfer(struct replica *r);

/* replica_check.c */
void replica_note_hash(struct replica *r); /* of the store as it is now */
void replica_check_hashes(struct replica *r); /* asks the others, so that silence hides nothing */
void replica_compare(struct replica *r, uint64_t index, uint64_t hash); /* with another store */
void replica_on_hash(struct replica *r, uint64_t peer, uint64_t session, struct span payload);
void replica_end_hash_vote(struct replica *r); /* when its time is over */

/* replica_limit.c */
void replica_send_entry_types(struct replica *r, uint64_t peer, uint64_t session);
void replica_on_entries(struct replica *r, uint64_t peer, struct span payload);
void replica_set_limit(struct replica *r, const struct kv_status *status); /* once all know it */

/* replica_duty.c */
replica_done_fn replica_ignore; /* for what is tried again anyway */
void replica_duties(struct replica *r);
void replica_lease_changed(struct replica *r, uint64_t lease);
void replica_leads(struct replica *r);
void replica_leases_replaced(struct replica *r);
uint64_t replica_duty_deadline(const struct replica *r);

#endif
