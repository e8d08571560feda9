/*
 * The replicated state machine: the store, the membership, the applied batches and the active
 * alarms. It is a pure function of the log, so members that have applied the same entries have the
 * same state.
 *
 *	cluster_state_init(&state, &members);
 *	if (cluster_state_begin(&state, entry, &batch))       // each committed entry, in order
 *		while (cluster_state_next(&state, &reply))
 *			...the reply to one request in the batch...
 *
 * A snapshot is the output of cluster_state_encode followed by a store snapshot
 * (core/kv/snapshot/snapshot).
 */
#ifndef CORE_CLUSTER_STATE_H
#define CORE_CLUSTER_STATE_H

#include <stdint.h>

#include "base/buf.h"
#include "codec/wire.h"
#include "core/cluster/batch.h"
#include "core/cluster/origins.h"
#include "core/consensus/core.h"
#include "core/kv/kv.h"

enum {
	CLUSTER_ALARMS = 3 /* number of alarm types, which start at 1; the host defines them */
};

struct cluster_state {
	struct kv *kv; /* owned; its indexes count requests, not log entries */
	uint64_t applied; /* the last entry that was applied completely */
	uint64_t epoch; /* of the last entry that was begun */
	bool is_in_batch; /* the entry after `applied` has been applied in part */
	uint64_t requests;
	struct core_membership membership;
	struct buf config; /* payload of the latest configuration entry, or empty */
	struct cluster_origins origins;
	uint64_t alarms[CLUSTER_ALARMS][CORE_MEMBERS_MAX]; /* member IDs per type, padded with 0 */
	struct wire rest; /* private: the current entry's unapplied items */
};

/* Initialize the state of a new cluster, with an empty store. */
void cluster_state_init(struct cluster_state *s, const struct core_members *members);
void cluster_state_release(struct cluster_state *s); /* s may be zeroed */

/*
 * Start applying the next log entry. Return true if it is a batch that was not applied before. The
 * caller must then apply all of its items with cluster_state_next while the entry's body is valid.
 */
bool cluster_state_begin(struct cluster_state *s, const struct core_entry *entry,
			 struct cluster_batch *batch_out);

/* Apply the next item of the batch and fill in reply. Return false if no item remains. */
bool cluster_state_next(struct cluster_state *s, struct kv_reply *reply);

/*
 * Return true if the next item compacts the store, in which case watchers must read their pending
 * changes first.
 */
bool cluster_state_compacts_next(const struct cluster_state *s);

/* Encode everything except the store. No batch may be in progress. */
void cluster_state_encode(const struct cluster_state *s, struct wire_writer *w);

/*
 * Decode into a zeroed state. The caller sets s->kv. Return 0, or -EBADMSG if bytes is malformed.
 */
[[nodiscard]] int cluster_state_decode(struct cluster_state *s, struct span bytes);

#endif
