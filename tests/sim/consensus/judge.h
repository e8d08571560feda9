/*
 * The judge, a checker that sees what every member applies and every response that a client gets.
 *
 * It records the log as it was first applied, and maintains a reference model of the store. Each
 * response carries its log index or revision, so the judge can check it immediately, without a
 * search. As an independent check, search.c tests linearizability from only the calls and returns.
 */
#ifndef SIM_CONSENSUS_JUDGE_H
#define SIM_CONSENSUS_JUDGE_H

#include <stdint.h>

#include "core/kv/request/reply.h"
#include "sim/consensus/client.h"
#include "sim/consensus/model.h"

struct sim;

enum {
	JUDGE_LEADERS = 64
};

struct judge_leader {
	uint64_t epoch, id;
};

struct judge_slot {
	struct core_entry entry;
	uint64_t hash; /* state hash after the entry */
};

/* A worker's call or return, recorded for the linearizability check. */
struct search_event {
	uint8_t type, op, client, key;
	uint64_t value, expected;
};

struct judge {
	struct judge_slot *slots; /* by index, as first applied by any member */
	uint64_t last, cap;
	struct model model;
	uint64_t highest; /* highest index in any response so far */
	uint64_t last_token; /* highest fencing token of the lock */
	struct judge_leader leaders[JUDGE_LEADERS]; /* ring buffer of recent leaders */
	uint32_t leader_count;
	struct search_event *events;
	uint32_t event_count, event_cap;
};

/*
 * Return whether two entries have the same kind and payload. Their epochs may differ, because a new
 * leader can propose an old entry again.
 */
bool judge_same(const struct core_entry *a, const struct core_entry *b);

/* Check an entry that a member has just applied. The store's reply must be in s->reply. */
void judge_applied(struct sim *s, uint32_t at, const struct core_entry *entry);

/* Check a member's state after it has restored a snapshot. */
void judge_restored(struct sim *s, uint32_t at);

/* Record a new leader, and check that no other member has led in the same epoch. */
void judge_leads(struct sim *s, uint32_t at, uint64_t epoch);

/* Check a member's reply to a read against the model. */
void judge_read(struct sim *s, uint32_t at, const struct sim_op *op, const struct kv_reply *reply);

/* Check the response that a client received, including its real-time order. */
void judge_answered(struct sim *s, const struct sim_op *op, const struct client_answer *answer);

/* Check mutual exclusion and the order of fencing tokens after a locker acquires the lock. */
void judge_locked(struct sim *s, uint32_t client);

/* Check that a locker that lost its lease or the lock was no longer relying on it. */
void judge_lost_lease(struct sim *s, uint32_t client);

/* Check at the end of the run that all members have converged and all leases have ended. */
void judge_end(struct sim *s);

/* Record a call for the linearizability check in search.c. */
void search_invoked(struct sim *s, const struct sim_op *op);

/* Record a return. A NULL answer means that the outcome is unknown. */
void search_returned(struct sim *s, const struct sim_op *op, const struct client_answer *answer);

/* Check that the recorded history is linearizable. */
void search_end(struct sim *s);

#endif
