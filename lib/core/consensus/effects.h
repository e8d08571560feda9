/*
 * How cores fill core_out. Where there is no room `more` is set and nothing is added: what is owed
 * stays owed, and the next step goes on.
 */
#ifndef CORE_CONSENSUS_EFFECTS_H
#define CORE_CONSENSUS_EFFECTS_H

#include "core/consensus/core.h"
#include "core/consensus/log.h"

/* Remove all effects. Every step begins with this call. */
void effects_reset(struct core_out *out);

/* A new effect, or NULL. */
struct core_effect *effects_add(struct core_out *out, enum core_effect_type type);

/*
 * The same with up to `room` bytes for its head, at effect->head; effects_end_head says how many
 * there are.
 */
struct core_effect *effects_add_head(struct core_out *out, enum core_effect_type type,
				     uint32_t room);
void effects_end_head(struct core_out *out, struct core_effect *effect, size_t size);

/* A record of a protocol's hard state, as numbers of 64 bits. */
struct core_effect *effects_state(struct core_out *out, const uint64_t *numbers, uint32_t count);

/* Records for all entries of the log that have none yet; false when some are left. */
bool effects_records(struct core_out *out, struct log *log, uint64_t *seq);

/* Who leads, as far as this member knows; false where there is no room. */
bool effects_role(struct core_out *out, uint64_t seq, uint64_t leader, uint64_t epoch,
		  bool is_leader);

/*
 * Report the outcome of a CORE_PROPOSE or CORE_READ. index is the position of an accepted proposal
 * and is ignored otherwise. Call it early in the step, while out is certain to have room.
 */
void effects_outcome(struct core_out *out, const struct core_event *request,
		     enum core_outcome outcome, uint64_t leader, uint64_t epoch, uint64_t index);

/* For another member: entries from the disk, or the latest snapshot. */
bool effects_load(struct core_out *out, uint64_t peer, uint64_t first);
bool effects_send_snapshot(struct core_out *out, uint64_t peer, uint64_t session);

/* How many of the entries one message takes, and their bytes. It ends in front of a lost body. */
uint32_t effects_batch(const struct core_config *config, const struct core_entry *entries,
		       uint32_t count, uint64_t *bytes_out);

/* Whether there is room for so many entries. */
bool effects_fit(struct core_out *out, uint32_t count);

/* Room for so many entries, which the caller fills, or NULL. */
struct core_entry *effects_entries(struct core_out *out, uint32_t count);

/* The same, filled with entries that the log has in its ring. */
const struct core_entry *effects_copy(struct core_out *out, const struct log *log, uint64_t first,
				      uint32_t count);

#endif
