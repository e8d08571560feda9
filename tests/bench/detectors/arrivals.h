/*
 * Heartbeats as they arrive from a sender that never fails, over a network that delays and loses
 * them: what a detector makes of these is a mistake. The same model and seed give the same beats.
 *
 * Delays are exponentially distributed, and single beats are lost independently of each other. In
 * an outage of the network all are lost. A sender that pauses sends one late beat at the end of the
 * pause, and leaves out the others. Most outages and pauses are short, a few very long: their
 * logarithm is normally distributed.
 */
#ifndef BENCH_DETECTORS_ARRIVALS_H
#define BENCH_DETECTORS_ARRIVALS_H

#include <stddef.h>

#include "core/detect/detector.h"

/* Times in seconds. */
struct arrivals_model {
	double interval; /* between beats */
	double delay; /* mean */
	double loss; /* the share that is lost: 0 to below 1 */
	struct arrivals_gaps {
		double median, every; /* every: the mean time between two; 0: there are none */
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
	struct arrivals_model model; /* private, as the rest */
	uint64_t seed; /* of the next random number */
	uint64_t number; /* of the last beat that was sent, or lost */
	struct arrivals_gap {
		double begin, end;
	} outage, pause; /* the next one, or the current one */
	size_t count;
	struct arrival next[ARRIVALS_UNDER_WAY]; /* beats under way, in the order of arrival */
	uint64_t last_at_us;
};

void arrivals_init(struct arrivals *a, const struct arrivals_model *model, uint64_t seed);

/* The next ones, in the order of their arrival. */
void arrivals_next(struct arrivals *a, struct arrival *out, size_t count);

#endif
