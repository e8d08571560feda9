/*
 * Means over the last thousand heartbeats or so. A long gap is no loss, but an outage or a pause of
 * the sender: to send more often would not help.
 */
#include "core/detect/rate.h"

#include <math.h>

#include "core/detect/interval_plan.h"

#include "base/banned.h"

enum {
	REMEMBERED = 1000, /* heartbeats */
	ASSUMED = 100, /* at first, one of them lost */
	LOOK_EVERY = 50, /* heartbeats between two plans */
	GAP_MAX = 10, /* that counts as losses */
	ASKED_MAX = 5,
	INTERVAL_MIN_US = 10000
};

static const double second_us = 1e6, mistake_for_s = 60;

/* Delays are learned from up to this part of the detection time: longer ones are stalls. */
static const double usual = 0.2;

/* A wish changes only where that is worth a message. */
static const double much_less = 0.95, much_more = 1.5;

/* longest: a delay in seconds from which on it says nothing of the usual one. */
static void measure(struct rate *r, double longest, const struct detector_beat *beat,
		    uint64_t now_us)
{
	uint64_t lost = beat->number - r->number - 1, shift_us = now_us - beat->sent_us;
	double gain, delay;

	if (r->count == 0) {
		*r = (struct rate){ .loss = 1.0 / ASSUMED, .shift_us = shift_us, .count = ASSUMED };
		lost = 0;
	}
	r->number = beat->number;
	r->count += r->count < REMEMBERED;
	gain = 1.0 / r->count;
	for (uint64_t i = 0; i < lost && lost < GAP_MAX; i++)
		r->loss += gain * (1 - r->loss);
	r->loss -= gain * r->loss;
	delay = (double)(int64_t)(shift_us - r->shift_us) / second_us - r->delay;
	if (delay > longest)
		return; /* the monitor stood still, or the network */
	if (delay < -longest) {
		r->shift_us = shift_us; /* the first one had waited for that */
		r->delay = delay = 0;
	}
	r->delay += gain * delay;
	r->deviation_2 += gain * (delay * delay - r->deviation_2);
}

/* The times are those from the expected arrival on, so the mean delay is no part of them. */
static double plan(const struct rate *r, const struct rate_goal *goal)
{
	struct interval_plan_goal target = { .detect = (double)goal->detect_us / second_us,
					     .mistake_every =
						     (double)goal->mistake_every_us / second_us,
					     .mistake_for = mistake_for_s,
					     .loss = r->loss,
					     .delay_deviation = sqrt(r->deviation_2) };
	struct interval_plan made;

	return interval_plan_compute(&target, &made) ? floor(made.interval * 1000) * 1000 : 0;
}

enum rate_advice rate_beat(struct rate *r, const struct rate_goal *goal,
			   const struct detector_beat *beat, uint64_t now_us)
{
	bool is_held = beat->interval_us >= much_less * r->wanted_us, is_relaxed;
	double wanted_us;

	if (r->count > 0 && beat->number <= r->number)
		return RATE_OK; /* overtaken */
	measure(r, usual * (double)goal->detect_us / second_us, beat, now_us);
	if (r->heard++ % LOOK_EVERY != 0)
		return RATE_OK;
	wanted_us = plan(r, goal);
	if (wanted_us < INTERVAL_MIN_US)
		return r->told++ == 0 ? RATE_IMPOSSIBLE : RATE_OK;
	is_relaxed = r->wanted_us > 0 && wanted_us > much_more * r->wanted_us;
	if (r->wanted_us == 0 || is_relaxed || wanted_us < much_less * r->wanted_us)
		r->wanted_us = (uint32_t)fmin(wanted_us, UINT32_MAX);
	if (beat->interval_us <= r->wanted_us) {
		r->asked = 0;
		return is_relaxed && is_held ? RATE_REQUEST : RATE_OK; /* it may send less */
	}
	if (r->asked++ < ASKED_MAX)
		return RATE_REQUEST;
	return r->told++ == 0 ? RATE_IGNORED : RATE_OK;
}
