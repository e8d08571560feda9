/*
 * Quality of service of a detector, as Chen, Toueg and Aguilera define it (IEEE Transactions on
 * Computers 51(5), 2002, section 2), measured on beats of a sender that did not fail:
 *
 *	struct quality *q = quality_new(&rule);
 *	quality_add(q, arrivals, count);            // more of them, in the order of arrival
 *	quality_result(q, &result);
 *
 * A mistake is a time in which the sender is suspected. The detection time is that of a failure at
 * any moment of the simulation: from then on nothing is sent.
 */
#ifndef BENCH_DETECTORS_QUALITY_H
#define BENCH_DETECTORS_QUALITY_H

#include "arrivals.h"
#include "candidate.h"

struct quality;

/* A mean, and how far the true one may lie from it, with a confidence of 95 %. */
struct quality_mean {
	double value, error;
};

/* Times in seconds. */
struct quality_result {
	uint64_t mistakes;
	double time; /* of the whole simulation */
	double detect, detect_max; /* T_D: mean, and the longest one */
	struct quality_mean every; /* T_MR, from one mistake to the next; 0 without a mistake */
	struct quality_mean duration; /* T_M, of a mistake; 0 without a mistake */
	struct quality_mean accuracy; /* P_A, the share of time without a mistake */
};

struct quality *quality_new(const struct candidate_rule *rule);

/* NULL is fine. */
void quality_free(struct quality *q);

/* The first beats, from which the detector learns what is usual: nothing is measured. */
void quality_learn(struct quality *q, const struct arrival *arrivals, size_t count);

void quality_add(struct quality *q, const struct arrival *arrivals, size_t count);

/* What follows is of another sender, or another process. */
void quality_restart(struct quality *q);

void quality_result(const struct quality *q, struct quality_result *out);

#endif
