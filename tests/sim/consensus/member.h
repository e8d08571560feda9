/*
 * A simulated member: the host of one consensus core, with its own disk, clock and store. Like the
 * real daemon, it carries out effects in order and holds each until its record is durable.
 *
 * The functions here identify a member by `at`, its index in s->members.
 */
#ifndef SIM_CONSENSUS_MEMBER_H
#define SIM_CONSENSUS_MEMBER_H

#include <stdint.h>

#include "base/buf.h"
#include "core/consensus/core.h"
#include "core/kv/kv.h"
#include "core/kv/snapshot/snapshot.h"

struct sim;
struct sim_event;
struct sim_op;

struct sim_record {
	uint64_t seq;
	enum core_record_type type;
	bool is_damaged;
	uint32_t state_size;
	uint8_t state[CORE_STATE_BYTES_MAX];
	struct core_entry entry;
};

/* A snapshot file, which lives until the end of the run. */
struct sim_snapshot {
	uint64_t index, epoch, store_index;
	struct core_membership membership;
	size_t size;
	char *bytes;
};

/* An effect that waits for a record to become durable. Its entries and then its head follow. */
struct sim_held {
	struct core_effect effect;
	struct core_entry entries[];
};

/* A request that was submitted to the core and has not been answered yet. */
struct sim_wait {
	uint64_t cookie, index;
	struct sim_op *op;
	const struct core_blob *blob; /* the proposed payload, which identifies it */
	bool is_ready; /* the core has returned the read index */
};

/* The leader's expiry timer for a lease. */
struct sim_lease {
	uint64_t id, renewal, deadline_ms, asked_ms;
};

/* The fault planned for a new leader during leader churn (see figure 8 of the Raft paper). */
enum sim_fate {
	FATE_OPEN,
	FATE_MUTE, /* its messages are lost, so its entries reach only its own disk */
	FATE_FIRST_WRITE, /* all members lose power once it has applied a write */
};

struct sim_member {
	uint64_t id;
	bool is_up;
	uint64_t boots, generation; /* events from an earlier generation are ignored */
	void *core;
	struct core_out out;
	/* The clock. */
	int64_t clock_offset_us;
	double clock_rate;
	uint64_t clock_last_ms;
	/* While the process is paused, its events queue up in the backlog. */
	uint64_t paused_until_us;
	struct sim_event *backlog;
	uint32_t backlog_count, backlog_cap;
	enum sim_fate fate;
	uint32_t crash_in; /* effects until a planned crash; 0: none planned */
	uint32_t client_cuts; /* partitions that currently separate it from clients */
	/* The disk, which survives a crash. */
	struct sim_record *records;
	uint32_t record_count, durable_count, record_cap;
	const struct sim_snapshot *snapshot;
	double disk_slow;
	uint64_t full_until_us;
	bool is_sick; /* the next fsync fails */
	/* Volatile state. */
	bool is_stalled; /* no fsync finishes */
	bool is_syncing;
	uint64_t persisted_seq;
	struct core_entry *mirror; /* the most recently written entry at each index */
	uint64_t mirror_last, mirror_cap;
	struct kv *kv;
	struct core_membership membership;
	uint64_t applied, commit, hash;
	uint64_t leader;
	bool is_leader;
	struct sim_held **held;
	uint32_t held_count, held_cap;
	uint64_t timer_us;
	struct sim_wait *waits;
	uint32_t wait_count, wait_cap;
	/* Snapshots that are being saved or installed. */
	struct kv_snapshot *saver;
	struct sim_snapshot saved; /* metadata captured when saving started */
	struct buf saved_bytes;
	bool needs_snapshot; /* a peer needed a snapshot, so take a new one soon */
	const struct sim_snapshot *incoming;
	bool is_installing;
	/* Lease timers, used while this member leads. */
	struct sim_lease *leases;
	uint32_t lease_count, lease_cap;
	uint64_t tick_ms; /* time of the last tick; 0: none is scheduled */
	uint64_t led_from; /* applied index when it became the leader */
};

/* --- member.c */

/* Start a member from its snapshot and log, and connect it to the other members. */
void member_boot(struct sim *s, uint32_t at);

/* Crash a running member. Unless the calm phase has begun, schedule its restart. */
void member_crash(struct sim *s, uint32_t at);

/* Pass an event to the core, carry out the effects, and apply newly committed entries. */
void member_step(struct sim *s, uint32_t at, struct core_event event);

/* Release the effects that waited for a completed fsync, and notify the core. */
void member_synced(struct sim *s, uint32_t at, const struct sim_event *event);

/* Return the member's own monotonic clock, which may drift and jump forward. */
uint64_t member_clock_ms(struct sim *s, uint32_t at);

/* Free a member's memory at the end of a run. */
void member_release(struct sim_member *m);

/* --- effect.c */

/* Carry out an effect now. */
void effect_carry_out(struct sim *s, uint32_t at, const struct core_effect *effect);

/* Keep a copy of an effect until its record is durable. */
void effect_hold(struct sim_member *m, const struct core_effect *effect);

/* Return whether an effect of this type is being held. */
bool effect_is_held(const struct sim_member *m, enum core_effect_type type);

/* Carry out the held effects whose records have become durable. */
void effect_release(struct sim *s, uint32_t at);

/* --- request.c */

/* Submit a client's operation to the core, as a read or a proposal. */
void request_arrives(struct sim *s, uint32_t at, struct sim_op *op, uint64_t cookie);

/* Record the index of an accepted proposal, or pass a rejection on to the client. */
void request_outcome(struct sim *s, uint32_t at, const struct core_effect *effect);

/* Record the index that a read must wait for. */
void request_read_ok(struct sim *s, uint32_t at, const struct core_effect *effect);

/* Answer the writes that the entry completes or displaces. The store's reply is in s->reply. */
void request_applied(struct sim *s, uint32_t at, const struct core_entry *entry);

/* Answer the reads whose index has been applied. */
void request_answer_reads(struct sim *s, uint32_t at);

/* --- disk.c */

/* Append the effect's state or entries, and start an fsync. */
void disk_persist(struct sim *s, uint32_t at, const struct core_effect *effect);

/* Start an fsync, unless one is running or everything is durable. */
void disk_sync(struct sim *s, uint32_t at);

/* Complete an fsync. If the fsync was set to fail, crash the member instead. */
void disk_synced(struct sim *s, uint32_t at, const struct sim_event *event);

/* Drop the durable entries up to index, and the state records before the last durable one. */
void disk_trim(struct sim *s, uint32_t at, uint64_t index);

/* Read the requested entries, and deliver them to the core after a delay. */
void disk_load(struct sim *s, uint32_t at, const struct core_effect *effect);

/* Lose a random suffix of the records that are not durable. */
void disk_crash(struct sim *s, uint32_t at);

/* Replay all records into the core at boot, possibly corrupting some entries first. */
void disk_replay(struct sim *s, uint32_t at);

/* Return the slot for an index in the member's mirror. A later call may move the slots. */
struct core_entry *disk_entry(struct sim *s, uint32_t at, uint64_t index);

/* --- snapshot.c */

/* Start saving a snapshot if one is due. */
void snapshot_start(struct sim *s, uint32_t at);

/* Save the next chunk of the snapshot. After the last chunk, notify the core. */
void snapshot_piece(struct sim *s, uint32_t at);

/* Abandon the snapshot that is being saved, if any. */
void snapshot_cancel(struct sim_member *m);

/* Start installing the snapshot that was received from a peer. */
void snapshot_install(struct sim *s, uint32_t at, const struct core_effect *effect);

/* Replace the store with the received snapshot, and notify the core. */
void snapshot_installed(struct sim *s, uint32_t at);

/* Restore the member's latest snapshot, if any, and replay it into the core. */
void snapshot_boot(struct sim *s, uint32_t at);

/* --- lease.c */

/* Reset the lease timers of a new leader, and start its periodic scan. */
void lease_lead(struct sim *s, uint32_t at);

/* Scan the leases, and propose an expiry for each that has run out. */
void lease_tick(struct sim *s, uint32_t at);

#endif
