/*
 * Estimates the round-trip time of a connection from its smoothed mean and variation, as TCP does
 * for its retransmission timeout (RFC 6298).
 *
 *	struct round_trip trip = { 0 };
 *	round_trip_add(&trip, now_ms - sent_ms);
 *	wait_ms = round_trip_bound_ms(&trip);
 */
#ifndef NET_PEER_ROUND_TRIP_H
#define NET_PEER_ROUND_TRIP_H

#include <stdint.h>

/* Initialize to zero. The members are private, in units of 1/8 ms and 1/4 ms. */
struct round_trip {
	uint64_t smoothed, spread;
};

/*
 * Add a sample. Samples are capped at two seconds, since a longer one means that the peer stalled.
 */
void round_trip_add(struct round_trip *t, uint64_t took_ms);

/* Return SRTT + 4 * RTTVAR, which few round trips exceed, or 0 if there is no sample. */
uint64_t round_trip_bound_ms(const struct round_trip *t);

#endif
