/*
 * Helpers with which the consensus cores append effects (requests to the host, such as to send a
 * message or to store a record) to struct core_out, the fixed-size output of a step.
 *
 * If an effect does not fit, these functions add nothing, set out->more, and return NULL or false.
 * The core then leaves the effect pending and emits it in the next step. The exception is
 * effects_outcome, which asserts that there is room.
 */
#ifndef CORE_CONSENSUS_EFFECTS_H
#define CORE_CONSENSUS_EFFECTS_H

#include "core/consensus/core.h"
#include "core/consensus/log.h"

/* Remove all effects. Every step begins with this call. */
void effects_reset(struct core_out *out);

/* Append a zeroed effect of the given type and return it. */
struct core_effect *effects_add(struct core_out *out, enum core_effect_type type);

/*
 * Append an effect and reserve `room` bytes at effect->head. After writing the head, call
 * effects_end_head.
 */
struct core_effect *effects_add_head(struct core_out *out, enum core_effect_type type,
				     uint32_t room);

/* Set the actual size of the head reserved by effects_add_head. */
void effects_end_head(struct core_out *out, struct core_effect *effect, size_t size);

/*
 * Append a CORE_PERSIST that stores count numbers as the protocol's persistent state. The caller
 * sets its seq.
 */
struct core_effect *effects_state(struct core_out *out, const uint64_t *numbers, uint32_t count);

/*
 * Append CORE_PERSIST effects for all unsaved entries of the log, incrementing *seq for each.
 * Return false if some entries did not fit.
 */
bool effects_records(struct core_out *out, struct log *log, uint64_t *seq);

/*
 * Append a CORE_ROLE that reports the leader of epoch once seq is durable. leader is 0 if unknown.
 * is_leader means that this member is the leader.
 */
bool effects_role(struct core_out *out, uint64_t seq, uint64_t leader, uint64_t epoch,
		  bool is_leader);

/*
 * Report the outcome of a CORE_PROPOSE or CORE_READ. index is the position of an accepted proposal
 * and is ignored otherwise. Call it early in the step, while out is certain to have room.
 */
void effects_outcome(struct core_out *out, const struct core_event *request,
		     enum core_outcome outcome, uint64_t leader, uint64_t epoch, uint64_t index);

/* Append a CORE_LOAD for one batch of entries, starting at first, to be sent to peer. */
bool effects_load(struct core_out *out, uint64_t peer, uint64_t first);

/* Append a CORE_SEND_SNAPSHOT for peer. */
bool effects_send_snapshot(struct core_out *out, uint64_t peer, uint64_t session);

/*
 * Return how many of the entries fit in one message, and store their payload size in *bytes_out.
 * The batch stops before a lost body. It is limited to config->batch_bytes, unless the first entry
 * alone is larger. count must be at most CORE_BATCH_ENTRIES_MAX.
 */
uint32_t effects_batch(const struct core_config *config, const struct core_entry *entries,
		       uint32_t count, uint64_t *bytes_out);

/* Return true if out has room for count more entries. */
bool effects_fit(struct core_out *out, uint32_t count);

/* Reserve count entries in out for the caller to fill. */
struct core_entry *effects_entries(struct core_out *out, uint32_t count);

/* Copy count entries, starting at index first, into out. They must all be in the log's ring. */
const struct core_entry *effects_copy(struct core_out *out, const struct log *log, uint64_t first,
				      uint32_t count);

#endif
