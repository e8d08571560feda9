/*
 * Generates heartbeat arrivals from a sender that never fails, over a network that delays and loses
 * packets. Any suspicion of this sender is therefore false. The output is determined by the model
 * and the seed.
 *
 * - Delays are exponentially distributed, and individual heartbeats are lost independently.
 * - During a network outage, all heartbeats are lost.
 * - A paused sender skips its heartbeats and sends a single late one when the pause ends.
 * - The durations of outages and pauses are log-normal: most are short, and a few are very long.
 */
#ifndef BENCH_DETECTORS_ARRIVALS_H
#define BENCH_DETECTORS_ARRIVALS_H

#include <stddef.h>

#include "core/detect/detector.h"

/* Parameters of the simulation. All times are in seconds. */
struct arrivals_model {
	double interval; /* time between heartbeats */
	double delay; /* mean delay */
	double loss; /* loss probability, in [0, 1) */
	struct arrivals_gaps {
		double median, every; /* median duration; mean time between gaps (0: no gaps) */
	} outage, pause;
};

struct arrival {
	struct detector_beat beat;
	uint64_t at_us;
};

enum {
	ARRIVALS_UNDER_WAY = 64
};

struct arrivals {
	struct arrivals_model model; /* all members are private */
	uint64_t seed; /* random generator state */
	uint64_t number; /* the last heartbeat sent, even if it was lost */
	struct arrivals_gap {
		double begin, end;
	} outage, pause; /* current or next */
	size_t count;
	struct arrival next[ARRIVALS_UNDER_WAY]; /* in flight, in arrival order */
	uint64_t last_at_us;
};

/* Initialize a generator. The model is copied, and its interval must be positive. */
void arrivals_init(struct arrivals *a, const struct arrivals_model *model, uint64_t seed);

/* Store the next count heartbeats in out, in arrival order. */
void arrivals_next(struct arrivals *a, struct arrival *out, size_t count);

#endif
