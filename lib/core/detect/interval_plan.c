/*
 * Theorem 9 of the paper gives the mean time between mistakes for an interval. The search steps
 * down from the largest candidate until one meets the target, and then refines it by bisection.
 */
#include "core/detect/interval_plan.h"

#include <math.h>

#include "base/assert.h"

#include "base/banned.h"

static const double step = 0.999, finest = 0.001;

static double square(double x)
{
	return x * x;
}

/* Return the detection time that remains after the mean delay. */
static double slack_of(const struct interval_plan_goal *w)
{
	return w->detect - w->delay_mean;
}

static double mistake_every(const struct interval_plan_goal *w, double interval)
{
	double room = slack_of(w), variance = square(w->delay_deviation), result = interval;
	double beats = ceil(room / interval) - 1;

	for (double i = 1; i <= beats; i++) {
		double left = square(room - i * interval);

		result *= (variance + left) / (variance + w->loss * left);
	}
	return result;
}

bool interval_plan_compute(const struct interval_plan_goal *w, struct interval_plan *out)
{
	double room = slack_of(w), variance = square(w->delay_deviation), most, low, high;

	assert(w->loss >= 0);
	assert(w->loss < 1);
	if (room <= 0)
		return false;
	most = (1 - w->loss) * square(room) / (variance + square(room)) * w->mistake_for;
	most = most < room ? most : room;
	for (low = most; mistake_every(w, low) < w->mistake_every; low *= step)
		if (low < w->detect * finest)
			return false;
	high = low / step < most ? low / step : most;
	for (int i = 0; i < 50; i++) {
		double middle = (low + high) / 2;

		if (mistake_every(w, middle) < w->mistake_every)
			high = middle;
		else
			low = middle;
	}
	*out = (struct interval_plan){ .interval = low,
				       .margin = w->detect - low,
				       .mistake_every = mistake_every(w, low),
				       .losses = (uint32_t)(ceil(room / low) - 1) };
	return true;
}
