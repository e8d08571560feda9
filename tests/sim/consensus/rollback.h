/*
 * Runs core/cluster/incarnations for every member, and restores old copies of disks.
 *
 * In some seeds, a member's disk is copied, while the member runs or while it is down, and is later
 * replaced by the copy or by an empty disk. The member restarts on it several times. Then it gets
 * its own disk back, which stands in for a replacement. A run fails if a peer that has evidence
 * accepts the copy, or if any peer ever refuses a member that has its own disk.
 */
#ifndef SIM_CONSENSUS_ROLLBACK_H
#define SIM_CONSENSUS_ROLLBACK_H

#include "core/cluster/incarnations.h"
#include "sim/consensus/member.h"
#include "sim/consensus/random.h"

/* A table of incarnations, with the times from which the checker derives the true evidence. */
struct rollback_table {
	struct incarnations known;
	/* By index of the peer: when its latest announced generation became durable, and ours. */
	uint64_t heard_us[CORE_MEMBERS_MAX], issued_us[CORE_MEMBERS_MAX];
};

struct rollback_member {
	uint64_t incarnation;
	struct rollback_table memory, saving, saved;
};

/* A disk that is not in use. */
struct rollback_disk {
	struct sim_record *records;
	uint32_t record_count, record_cap;
	const struct sim_snapshot *snapshot;
	uint64_t incarnation;
	struct rollback_table table;
};

struct rollback {
	struct random draws; /* separate, so that a seed without rollbacks is unaffected */
	struct rollback_member members[CORE_MEMBERS_MAX];
	enum {
		ROLLBACK_NONE,
		ROLLBACK_COPIED, /* `spare` is the copy */
		ROLLBACK_RESTORED /* `spare` is the member's own disk */
	} stage;
	uint32_t victim;
	uint64_t copied_us;
	struct rollback_disk spare;
};

/* Prepare a run, before the members boot. */
void rollback_begin(struct sim *s);

/* Save and announce the generations, and possibly move on to the next stage of a rollback. */
void rollback_tick(struct sim *s);

/* Exchange the evidence of two members, and return whether they may have a session. */
bool rollback_handshake(struct sim *s, uint32_t a, uint32_t b);

/* Lose the part of a crashed member's table that is not durable. */
void rollback_crash(struct sim *s, uint32_t at);

/* Give a member that was rolled back its own disk again. The member is then down. */
void rollback_end(struct sim *s);

void rollback_release(struct rollback *r);

#endif
