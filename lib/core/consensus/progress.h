/*
 * What a leader knows of one other member: how far its log is known to match, what is under way to
 * it, and how boldly to send (etcd's three states).
 *
 * probe      one message with entries at a time, until an answer tells where the logs meet
 * replicate  messages follow each other without waiting, up to a number under way
 * snapshot   nothing but heartbeats until the snapshot has arrived or failed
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
	uint64_t match; /* the highest index known to be the same and durable there */
	uint64_t next; /* the next index to send */
	uint64_t heard_ms; /* when it last answered */
	bool is_probe_out; /* the one probe is under way */
	bool wants_snapshot; /* nothing but a snapshot helps it */
	bool is_load_out; /* entries for it were asked of the disk */
	uint32_t inflight_max;
	uint32_t inflight_head, inflight_count;
	/* last index of each message under way, once for each of its places */
	uint64_t inflight[CORE_PROGRESS_INFLIGHT_MAX];
};

/* A new leader, or a new session: nothing is under way, and match is not yet known again. */
void core_progress_reset(struct core_progress *p, uint64_t next, uint64_t match,
			 uint32_t inflight_max);

/* Whether a message with entries may be sent now. */
bool core_progress_may_send(const struct core_progress *p);

/* How many of the inflight_max a message with so many bytes of entries counts for. */
uint32_t core_progress_slots(const struct core_config *config, uint64_t bytes);

/* Entries up to last were sent (last < next: none, a probe of the place alone). */
void core_progress_sent(struct core_progress *p, uint64_t last, uint32_t slots);

/* All up to index matches; true when that is news. */
bool core_progress_matched(struct core_progress *p, uint64_t index);

/* The logs differ at next - 1 or before; go on from `next`. */
void core_progress_rejected(struct core_progress *p, uint64_t next);

/*
 * A snapshot up to index is on its way; then nothing is sent until core_progress_matched or
 * _rejected.
 */
void core_progress_snapshot(struct core_progress *p);

/*
 * Nothing helps it now: send nothing until core_progress_rejected, core_progress_reset or an
 * answer.
 */
void core_progress_wait(struct core_progress *p);

const char *core_progress_check_invariants(const struct core_progress *p, uint64_t last);

#endif
