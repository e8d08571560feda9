/*
 * Computes how often a sender must send for failures to be detected in time with few false
 * suspicions. Applies core/detect/interval_plan to the loss and delay measured on its heartbeats.
 *
 *	switch (rate_beat(&r, &goal, &beat, now_us)) {
 *	case RATE_REQUEST:
 *		...ask it to send every r.wanted_us...
 *
 * Until more is known, one heartbeat in a hundred counts as lost. Pure: times are the caller's, in
 * microseconds.
 */
#ifndef CORE_DETECT_RATE_H
#define CORE_DETECT_RATE_H

#include "core/detect/detector.h"

struct rate_goal {
	uint64_t detect_us; /* from a failure to its detection, at most */
	uint64_t mistake_every_us; /* mean time between mistakes, at least */
};

struct rate {
	uint32_t wanted_us; /* the longest interval that will do; 0: not known yet */
	double loss; /* the share of heartbeats that is lost */
	/* private */
	double deviation_2, delay; /* of the way of a heartbeat, in seconds beyond shift_us */
	uint64_t shift_us, number;
	uint32_t count; /* of heartbeats, as far as it matters */
	uint32_t heard; /* all of them */
	uint32_t asked; /* how often in a row, in vain */
	uint32_t told; /* how often it could not be helped */
};

enum rate_advice {
	RATE_OK,
	RATE_REQUEST, /* tell it the wanted interval: it sends too rarely, or could send less */
	RATE_IGNORED, /* it was asked again and again */
	RATE_IMPOSSIBLE /* no interval is short enough; of these two only the first one is told */
};

/* For each heartbeat of one process. */
enum rate_advice rate_beat(struct rate *r, const struct rate_goal *goal,
			   const struct detector_beat *beat, uint64_t now_us);

#endif
