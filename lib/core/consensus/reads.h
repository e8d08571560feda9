/*
 * The queue in which a leader holds linearizable reads until it has confirmed that it is still the
 * leader (ReadIndex, Ongaro's thesis, 6.4).
 *
 * To confirm this, the leader sends a round number to all members, which echo it in their
 * responses. Responses from a quorum prove that no later leader can have committed anything when
 * the round began. Reads that arrive during a round share the next round.
 *
 *	reads_add(&r, cookie, index);
 *	if (reads_next_round(&r, is_confirmed(r.sent)))
 *		...send r.sent to the members...
 *	reads_emit(&r, out, leader, is_confirmed, core);
 */
#ifndef CORE_CONSENSUS_READS_H
#define CORE_CONSENSUS_READS_H

#include "core/consensus/core.h"

struct reads_item {
	uint64_t cookie, index, round;
	bool is_refused;
};

struct reads {
	uint64_t wanted, sent; /* the latest round needed by a read, and the latest sent */
	struct reads_item *all; /* a ring buffer of `room` items */
	uint32_t room, head, count;
};

/* Return true if a quorum has acknowledged this round or a later one. */
typedef bool reads_confirmed(const void *core, uint64_t round);

/* Initialize an empty queue. The caller owns memory, an array of `room` items. */
void reads_init(struct reads *r, struct reads_item *memory, uint32_t room);

/* Restart the round numbers on becoming leader. Any queued reads must already be refused. */
void reads_lead(struct reads *r);

/*
 * Queue a read that may be served once index is applied. cookie identifies the read in its result.
 * Return false if the queue is full.
 */
bool reads_add(struct reads *r, uint64_t cookie, uint64_t index);

/*
 * Start the next round if a read needs one and is_confirmed is true, meaning that a quorum has
 * acknowledged round r->sent. Return true if the caller must now send r->sent.
 */
bool reads_next_round(struct reads *r, bool is_confirmed);

/* Mark all queued reads as refused, because this member is no longer the leader. */
void reads_refuse(struct reads *r);

/*
 * Dequeue reads in order, until one is unconfirmed or out is full. A confirmed read emits
 * CORE_READ_OK. A refused one emits a CORE_OUTCOME of CORE_NOT_LEADER, with leader as a hint. core
 * is passed to is_confirmed.
 */
void reads_emit(struct reads *r, struct core_out *out, uint64_t leader,
		reads_confirmed *is_confirmed, const void *core);

#endif
