/*
 * Does a sender beat often enough for the detection time and the rate of mistakes that are wanted?
 * Where it does not, people hear of it.
 */
#ifndef MONITOR_RECEIVER_PACE_H
#define MONITOR_RECEIVER_PACE_H

#include "monitor/receiver/monitor.h"

/* For a process that has just been met, and sends as often as it likes. */
void pace_check_interval(struct sender *s, uint64_t detect_us);

/* It has answered over its connection: do its datagrams arrive too? */
void pace_check_datagrams(struct sender *s, uint64_t detect_us);

/* After each heartbeat of a sender with a rate. True: ask it for that. */
bool pace_check_beat(const struct sender *s, struct rate *rate, const struct rate_goal *goal,
		     const struct peer_input *beat);

#endif
