/*
 * Heartbeat arrival generator. A heartbeat is returned once no later one can overtake it, that is,
 * when it arrives before the next one is sent.
 */
#include "arrivals.h"

#include <math.h>
#include <string.h>

#include "base/assert.h"
#include "base/splitmix.h"

#include "base/banned.h"

static const double second_us = 1e6;
static const double shape = 1.5; /* 1 gap in 16 exceeds ten times the median */

/* Return a uniform random number in the open interval (0, 1). */
static double uniform(struct arrivals *a)
{
	return ((double)(splitmix_next(&a->seed) >> 11) + 0.5) / 9007199254740992.0;
}

static double exponential(struct arrivals *a, double mean)
{
	return -mean * log(uniform(a));
}

static double normal(struct arrivals *a)
{
	double radius = sqrt(-2 * log(uniform(a))), angle = 2 * M_PI * uniform(a);

	return radius * cos(angle);
}

static struct arrivals_gap gap_after(struct arrivals *a, const struct arrivals_gaps *gaps,
				     double time)
{
	struct arrivals_gap gap = { .begin = HUGE_VAL, .end = HUGE_VAL };

	if (gaps->every > 0) {
		gap.begin = time + exponential(a, gaps->every);
		gap.end = gap.begin + gaps->median * exp(shape * normal(a));
	}
	return gap;
}

void arrivals_init(struct arrivals *a, const struct arrivals_model *model, uint64_t seed)
{
	assert(model->interval > 0);
	assert(model->loss < 1);
	memset(a, 0, sizeof(*a));
	a->model = *model;
	a->seed = seed;
	a->outage = gap_after(a, &model->outage, 0);
	a->pause = gap_after(a, &model->pause, 0);
}

/* Decide whether a heartbeat sent at time is lost. */
static bool is_lost(struct arrivals *a, double time)
{
	while (time >= a->outage.end)
		a->outage = gap_after(a, &a->model.outage, a->outage.end);
	return time >= a->outage.begin || uniform(a) < a->model.loss;
}

static void add(struct arrivals *a, const struct arrival *new)
{
	size_t i = a->count++;

	assert(a->count <= ARRIVALS_UNDER_WAY);
	for (; i > 0 && a->next[i - 1].at_us > new->at_us; i--)
		a->next[i] = a->next[i - 1];
	a->next[i] = *new;
}

static uint64_t max(uint64_t a, uint64_t b)
{
	return a > b ? a : b;
}

static double sent_at(const struct arrivals *a)
{
	return (double)(a->number + 1) * a->model.interval;
}

static void send(struct arrivals *a)
{
	struct arrival new;
	double at = sent_at(a);

	while (at >= a->pause.begin) {
		at = fmax(at, a->pause.end);
		a->pause = gap_after(a, &a->model.pause, a->pause.end);
	}
	a->number = max(a->number + 1, (uint64_t)(at / a->model.interval));
	if (is_lost(a, at))
		return;
	new.beat =
		(struct detector_beat){ .number = a->number,
					.sent_us = (uint64_t)(at * second_us),
					.interval_us = (uint32_t)(a->model.interval * second_us) };
	new.at_us = new.beat.sent_us + (uint64_t)(exponential(a, a->model.delay) * second_us);
	add(a, &new);
}

void arrivals_next(struct arrivals *a, struct arrival *out, size_t count)
{
	for (size_t i = 0; i < count; i++) {
		while (a->count < ARRIVALS_UNDER_WAY &&
		       (a->count == 0 || (double)a->next[0].at_us > sent_at(a) * second_us))
			send(a);
		out[i] = a->next[0];
		if (out[i].at_us < a->last_at_us) /* the in-flight queue was full */
			out[i].at_us = a->last_at_us;
		a->last_at_us = out[i].at_us;
		memmove(a->next, a->next + 1, --a->count * sizeof(a->next[0]));
	}
}
