/*
 * A distributed lock, called a claim, that lets only one hbmon monitor at a time send alerts to a
 * receiver, so that the receiver does not get the same alert from every monitor. This header is
 * private to the directory.
 *
 * The algorithm is Lamport's mutual exclusion ("Time, Clocks, and the Ordering of Events in a
 * Distributed System", 1978) among the live monitors. A monitor that wants to send publishes a
 * numbered ticket. It may send once every other monitor has seen that ticket and holds no earlier
 * ticket. Equal tickets are ranked by monitor name. The monitor keeps its ticket until the other
 * monitors have received the record of its delivery attempt.
 *
 * Every wait has a time limit, so a faulty monitor can cause a duplicate alert but not a lost
 * alert.
 */
#ifndef CORE_ALERT_ALERT_CLAIM_H
#define CORE_ALERT_ALERT_CLAIM_H

#include "core/alert/alert_state.h"

enum {
	ALERT_CLAIM_ANSWER_MS = 3000, /* time limit for the others to see a ticket or a result */
	ALERT_CLAIM_SYNC_MS = 2000 /* time limit for the disk, while the claim is held */
};

/*
 * Advance the clock and the generation floor to those of the other monitors. Call this before
 * taking a ticket or opening an incident.
 */
void alert_claim_read(struct alert_core *c);

/* Take a ticket for an idle queue, which enters ALERT_CLAIMING. */
void alert_claim_request(struct alert_core *c, struct alert_queue *q);

/* Return whether a queue in ALERT_CLAIMING may send now. */
bool alert_claim_is_granted(struct alert_core *c, const struct alert_queue *q);

/* Give up the ticket, if there is one. The queue becomes idle. */
void alert_claim_release(struct alert_core *c, struct alert_queue *q);

/* Write the clock and the tickets to the store if they have changed. */
void alert_claim_publish(struct alert_core *c);

#endif
