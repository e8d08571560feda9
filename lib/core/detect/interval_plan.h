/*
 * How often to send, for a wanted quality of detection: the configurator of Chen, Toueg and
 * Aguilera (IEEE Transactions on Computers 51(5), 2002, section 5). It knows of the delays only
 * their mean and variance, so what it promises holds for every distribution.
 */
#ifndef CORE_DETECT_INTERVAL_PLAN_H
#define CORE_DETECT_INTERVAL_PLAN_H

#include <stdbool.h>
#include <stdint.h>

/* All times in seconds. */
struct interval_plan_goal {
	double detect; /* from a failure to its detection, at most */
	double mistake_every; /* mean time between mistakes, at least */
	double mistake_for; /* mean duration of a mistake, at most */
	double loss; /* probability that a beat is lost: 0 to below 1 */
	double delay_mean, delay_deviation;
};

struct interval_plan {
	double interval; /* between beats */
	double margin; /* beyond the time at which a beat is expected */
	double mistake_every; /* what comes of it */
	uint32_t losses; /* beats in a row that may be lost without a mistake */
};

/* False where no interval of more than a thousandth of the detection time will do. */
bool interval_plan_compute(const struct interval_plan_goal *target, struct interval_plan *out);

#endif
