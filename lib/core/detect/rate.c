/*
 * The estimates are moving averages over about a thousand heartbeats. A long gap is treated as an
 * outage rather than as loss, because sending more often would not help.
 */
#include "core/detect/rate.h"

#include <math.h>

#include "core/detect/interval_plan.h"

#include "base/banned.h"

enum {
	REMEMBERED = 1000, /* heartbeats in the moving average */
	ASSUMED = 100, /* prior: this many heartbeats, one of them lost */
	LOOK_EVERY = 50, /* heartbeats between recomputations */
	GAP_MAX = 10, /* gaps this long or longer do not count as loss */
	ASKED_MAX = 5,
	INTERVAL_MIN_US = 10000
};

static const double second_us = 1e6, mistake_for_s = 60;

/* Delays above this fraction of the detection time are stalls, and are ignored. */
static const double usual = 0.2;

/* Hysteresis: the wanted interval changes only by more than these factors. */
static const double much_less = 0.95, much_more = 1.5;

/* Update the estimates. A delay more than `longest` seconds above the mean is an outlier. */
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
		return; /* the monitor or the network stalled */
	if (delay < -longest) {
		r->shift_us = shift_us; /* the baseline heartbeat was itself stalled */
		r->delay = delay = 0;
	}
	r->delay += gain * delay;
	r->deviation_2 += gain * (delay * delay - r->deviation_2);
}

/*
 * Return the wanted interval in microseconds, or 0 if there is none. Deadlines are relative to the
 * expected arrival, so the mean delay is omitted.
 */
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
		return RATE_OK; /* reordered */
	measure(r, usual * (double)goal->detect_us / second_us, beat, now_us);
	if (r->heard++ % LOOK_EVERY != 0)
		return RATE_OK;
	wanted_us = plan(r, goal);
	if (wanted_us < INTERVAL_MIN_US)
		return r->miss_count++ == 0 ? RATE_IMPOSSIBLE : RATE_OK;
	is_relaxed = r->wanted_us > 0 && wanted_us > much_more * r->wanted_us;
	if (r->wanted_us == 0 || is_relaxed || wanted_us < much_less * r->wanted_us)
		r->wanted_us = (uint32_t)fmin(wanted_us, UINT32_MAX);
	if (beat->interval_us <= r->wanted_us) {
		r->asked = 0;
		return is_relaxed && is_held ? RATE_REQUEST : RATE_OK; /* allow a longer interval */
	}
	if (r->asked++ < ASKED_MAX)
		return RATE_REQUEST;
	return r->miss_count++ == 0 ? RATE_IGNORED : RATE_OK;
}
