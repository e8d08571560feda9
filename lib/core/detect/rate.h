/*
 * Computes how often a sender must send for failures to be detected in time with few false
 * suspicions. Applies core/detect/interval_plan to the loss and delay measured on its heartbeats.
 *
 *	switch (rate_beat(&r, &goal, &beat, now_us)) {
 *	case RATE_REQUEST:
 *		...ask the sender to send every r.wanted_us...
 *
 * The loss estimate starts at 1%. The caller supplies all times, in microseconds.
 */
#ifndef CORE_DETECT_RATE_H
#define CORE_DETECT_RATE_H

#include "core/detect/detector.h"

struct rate_goal {
	uint64_t detect_us; /* maximum time from a failure to its detection */
	uint64_t mistake_every_us; /* minimum mean time between false alarms */
};

struct rate {
	uint32_t wanted_us; /* interval to request from the sender; 0 until computed */
	double loss; /* estimated fraction of lost heartbeats */
	/* private */
	double deviation_2, delay; /* variance and mean of the delay beyond shift_us, in seconds */
	uint64_t shift_us, number;
	uint32_t count; /* sample weight of the estimates, up to a limit */
	uint32_t heard; /* total heartbeats received */
	uint32_t asked; /* consecutive requests that had no effect */
	uint32_t miss_count; /* how often the target could not be met */
};

enum rate_advice {
	RATE_OK,
	RATE_REQUEST, /* request wanted_us: the sender is too slow, or can safely slow down */
	RATE_IGNORED, /* the sender has ignored repeated requests */
	RATE_IMPOSSIBLE /* no interval of at least 10 ms meets the goal */
};

/*
 * Update the estimates with a heartbeat, and return what to do. Zero *r for each new process. The
 * interval is recomputed on the first heartbeat and then on every 50th. The heartbeats in between
 * return RATE_OK. A duplicate or reordered heartbeat is ignored and also returns RATE_OK.
 *
 * Only the first failure to meet the goal is reported. Once either RATE_IGNORED or RATE_IMPOSSIBLE
 * has been returned, RATE_OK is returned in place of both.
 */
enum rate_advice rate_beat(struct rate *r, const struct rate_goal *goal,
			   const struct detector_beat *beat, uint64_t now_us);

#endif
