/*
 * A leader's replication state and flow control for one follower. The three states are etcd's:
 *
 * - probe: send one message at a time until a response shows where the logs match.
 * - replicate: pipeline messages, up to the in-flight limit.
 * - snapshot: send only heartbeats until the snapshot has arrived or failed.
 */
#ifndef CORE_CONSENSUS_PROGRESS_H
#define CORE_CONSENSUS_PROGRESS_H

#include "core/consensus/core.h"

enum core_progress_state {
	CORE_PROGRESS_PROBE,
	CORE_PROGRESS_REPLICATE,
	CORE_PROGRESS_SNAPSHOT
};

enum {
	CORE_PROGRESS_INFLIGHT_MAX = 256
};

struct core_progress {
	enum core_progress_state state;
	uint64_t match; /* highest index known to match and to be durable on the follower */
	uint64_t next; /* the next index to send */
	uint64_t heard_ms; /* time of the follower's last response */
	bool is_probe_out; /* a probe is in flight */
	bool wants_snapshot; /* the follower can catch up only from a snapshot */
	bool is_load_out; /* a CORE_LOAD for this follower is outstanding */
	uint32_t inflight_max;
	uint32_t inflight_head, inflight_count;
	/* The last index of each in-flight message, repeated for each slot that it occupies. */
	uint64_t inflight[CORE_PROGRESS_INFLIGHT_MAX];
};

/*
 * Enter the probe state with nothing in flight, for a new leader or session. Keep heard_ms.
 * inflight_max must be from 1 to CORE_PROGRESS_INFLIGHT_MAX / 2.
 */
void core_progress_reset(struct core_progress *p, uint64_t next, uint64_t match,
			 uint32_t inflight_max);

/* Return true if a message with entries may be sent now. */
bool core_progress_may_send(const struct core_progress *p);

/* Return how many of the inflight_max slots a message with this payload size occupies. */
uint32_t core_progress_slots(const struct core_config *config, uint64_t bytes);

/*
 * Record that entries up to last were sent, which core_progress_may_send must have allowed. slots
 * is from core_progress_slots. For a probe without entries, last is next - 1.
 */
void core_progress_sent(struct core_progress *p, uint64_t last, uint32_t slots);

/* Record that the follower's log matches up to index. Return true if match advanced. */
bool core_progress_matched(struct core_progress *p, uint64_t index);

/* Record a log mismatch, and resume probing at next. */
void core_progress_rejected(struct core_progress *p, uint64_t next);

/*
 * Enter the snapshot state. No entries are sent until core_progress_matched or
 * core_progress_rejected is called.
 */
void core_progress_snapshot(struct core_progress *p);

/*
 * Pause replication until core_progress_matched, core_progress_rejected or core_progress_reset is
 * called. p must not be in the snapshot state.
 */
void core_progress_wait(struct core_progress *p);

/* Return a description of a violated invariant, or NULL. last is the leader's last index. */
const char *core_progress_check_invariants(const struct core_progress *p, uint64_t last);

#endif
