/*
 * Computes the heartbeat interval that meets quality-of-service targets for failure detection.
 *
 * This is the configuration procedure of Chen, Toueg and Aguilera (IEEE Transactions on Computers
 * 51(5), 2002, section 5). It uses only the mean and variance of the delay, so its guarantees hold
 * for any distribution. A "mistake" is a false alarm.
 */
#ifndef CORE_DETECT_INTERVAL_PLAN_H
#define CORE_DETECT_INTERVAL_PLAN_H

#include <stdbool.h>
#include <stdint.h>

/* The targets and the network's properties. All times are in seconds. */
struct interval_plan_goal {
	double detect; /* maximum time from a failure to its detection */
	double mistake_every; /* minimum mean time between mistakes */
	double mistake_for; /* maximum mean duration of a mistake */
	double loss; /* probability of losing a heartbeat, in [0, 1) */
	double delay_mean, delay_deviation; /* mean and standard deviation of a heartbeat's delay */
};

struct interval_plan {
	double interval; /* time between heartbeats */
	double margin; /* detection time minus interval */
	double mistake_every; /* resulting mean time between mistakes */
	uint32_t losses; /* consecutive heartbeats that can be lost without a mistake */
};

/*
 * Find the longest interval that meets the targets, and store the plan in *out. Return false if
 * there is none above about one thousandth of the detection time.
 */
bool interval_plan_compute(const struct interval_plan_goal *target, struct interval_plan *out);

#endif
