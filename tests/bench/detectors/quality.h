/*
 * Measures the quality of service of a failure detector, as defined by Chen, Toueg and Aguilera
 * (IEEE Transactions on Computers 51(5), 2002, section 2), on heartbeats from a sender that does
 * not fail.
 *
 *	struct quality *q = quality_new(&rule);
 *	quality_add(q, arrivals, count);            // repeat as needed
 *	quality_result(q, &result);
 *
 * A mistake is a period during which the sender is suspected. Detection time is measured over a
 * hypothetical crash at every moment of the simulation.
 */
#ifndef BENCH_DETECTORS_QUALITY_H
#define BENCH_DETECTORS_QUALITY_H

#include "arrivals.h"
#include "candidate.h"

struct quality;

/* A mean and its margin of error at 95% confidence. */
struct quality_mean {
	double value, error;
};

/* The measured metrics. All times are in seconds. */
struct quality_result {
	uint64_t mistakes;
	double time; /* length of the simulation */
	double detect, detect_max; /* T_D: mean and maximum detection time */
	struct quality_mean every; /* T_MR: time between mistakes; 0 if none */
	struct quality_mean duration; /* T_M: duration of a mistake; 0 if none */
	struct quality_mean accuracy; /* P_A: fraction of time without a mistake */
};

/* Start measuring the detector that rule describes. Free the result with quality_free(). */
struct quality *quality_new(const struct candidate_rule *rule);

/* Free a measurement. q may be NULL. */
void quality_free(struct quality *q);

/* Warm up the detector with initial heartbeats, without measuring. */
void quality_learn(struct quality *q, const struct arrival *arrivals, size_t count);

/* Feed heartbeats to the detector, in arrival order, and measure its behavior. */
void quality_add(struct quality *q, const struct arrival *arrivals, size_t count);

/* Reset the detector for a new or restarted sender, keeping the statistics so far. */
void quality_restart(struct quality *q);

/* Compute the metrics for all heartbeats added so far. */
void quality_result(const struct quality *q, struct quality_result *out);

#endif
