/*
 * How long the other side of a connection takes to answer: the smoothed round trip and its spread,
 * as RFC 6298 has them for the time-outs of TCP.
 *
 *	struct round_trip trip = { 0 };
 *	round_trip_add(&trip, now_ms - sent_ms);
 *	wait_ms = round_trip_bound_ms(&trip);
 */
#ifndef NET_PEER_ROUND_TRIP_H
#define NET_PEER_ROUND_TRIP_H

#include <stdint.h>

/* Zeroed: nothing is known yet. Private: in eighths and quarters of a millisecond. */
struct round_trip {
	uint64_t smoothed, spread;
};

/* One measured answer. More than two seconds count as two: the other side stood still. */
void round_trip_add(struct round_trip *t, uint64_t took_ms);

/* Few answers take longer than this; 0 where nothing is known. */
uint64_t round_trip_bound_ms(const struct round_trip *t);

#endif
