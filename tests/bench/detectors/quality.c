/*
 * A cycle runs from the end of one mistake to the end of the next. Cycles are nearly independent,
 * so sums over them give the means and errors of T_MR, T_M and P_A. P_A is a ratio of two means, so
 * its error uses the estimator from regenerative simulation.
 *
 * The clocks of two hosts drift apart, so the offset between them is re-estimated for each block of
 * heartbeats, by treating the shortest delay in the block as zero.
 */
#include "quality.h"

#include <math.h>

#include "base/mem.h"

#include "base/banned.h"

enum {
	BLOCK = 512 /* heartbeats per offset estimate */
};

static const double second_us = 1e6, deviations_95 = 1.96;

struct quality {
	struct candidate *candidate;
	bool is_begun; /* a heartbeat has arrived */
	bool is_suspected;
	uint64_t suspected_us; /* when the mistake began */
	uint64_t cycle_us; /* when the cycle began */
	uint64_t begun_us, last_us; /* the first and the last arrival */
	uint64_t sent_us; /* send time of the last heartbeat, on the receiver's clock */
	double time; /* seconds measured before the last restart */
	/* Sums over all cycles: cycle lengths, mistake durations, their squares and products. */
	uint64_t count;
	double cycles, mistakes, cycles_2, mistakes_2, products;
	/*
	 * Detection time: its integral over all crash times, the span integrated, and its maximum.
	 */
	double detect_integral, detect_span, detect_max;
};

struct quality *quality_new(const struct candidate_rule *rule)
{
	struct quality *q = mem_zalloc(1, sizeof(*q));

	q->candidate = candidate_new(rule);
	return q;
}

void quality_free(struct quality *q)
{
	if (q == NULL)
		return;
	candidate_free(q->candidate);
	mem_free(q);
}

static double seconds(uint64_t us)
{
	return (double)us / second_us;
}

/* --- Mistakes. */

static void suspect(struct quality *q, uint64_t at_us)
{
	q->is_suspected = true;
	q->suspected_us = at_us;
}

static void trust(struct quality *q, uint64_t at_us)
{
	double cycle = seconds(at_us - q->cycle_us), mistake = seconds(at_us - q->suspected_us);

	q->is_suspected = false;
	q->cycle_us = at_us;
	q->count++;
	q->cycles += cycle;
	q->mistakes += mistake;
	q->cycles_2 += cycle * cycle;
	q->mistakes_2 += mistake * mistake;
	q->products += cycle * mistake;
}

static void judge(struct quality *q, const struct arrival *a)
{
	uint64_t deadline_us = candidate_deadline(q->candidate);

	if (!q->is_suspected && a->at_us >= deadline_us)
		suspect(q, deadline_us);
	candidate_beat(q->candidate, &a->beat, a->at_us);
	deadline_us = candidate_deadline(q->candidate);
	if (q->is_suspected && a->at_us < deadline_us)
		trust(q, a->at_us);
	else if (!q->is_suspected && a->at_us >= deadline_us)
		suspect(q, a->at_us);
}

/* --- Detection times. */

/* Account for a crash at any time between the last heartbeat and the next, sent at next_us. */
static void fail_until(struct quality *q, uint64_t next_us)
{
	int64_t rest_us = (int64_t)(candidate_deadline(q->candidate) - q->sent_us);
	double longest = (double)rest_us / second_us, span = seconds(next_us - q->sent_us), counted;

	if ((int64_t)(next_us - q->sent_us) <= 0)
		return;
	q->detect_span += span;
	if (longest <= 0)
		return;
	counted = fmin(longest, span); /* a later crash is already suspected */
	q->detect_integral += counted * (longest - counted / 2);
	q->detect_max = fmax(q->detect_max, longest);
}

/* Estimate the clock offset as the minimum of arrival time minus send time. */
static uint64_t shift_of(const struct arrival *arrivals, size_t count)
{
	uint64_t least_us = arrivals[0].at_us - arrivals[0].beat.sent_us;

	for (size_t i = 1; i < count; i++) {
		uint64_t shift_us = arrivals[i].at_us - arrivals[i].beat.sent_us;

		if ((int64_t)(shift_us - least_us) < 0)
			least_us = shift_us;
	}
	return least_us;
}

static void measure_block(struct quality *q, const struct arrival *arrivals, size_t count)
{
	uint64_t shift_us = shift_of(arrivals, count);

	for (size_t i = 0; i < count; i++) {
		const struct arrival *a = &arrivals[i];
		uint64_t sent_us = a->beat.sent_us + shift_us;

		if (!q->is_begun) {
			q->is_begun = true;
			q->begun_us = a->at_us;
			q->cycle_us += a->at_us;
		} else if ((int64_t)(sent_us - q->sent_us) > 0) {
			fail_until(q, sent_us);
		}
		judge(q, a);
		q->last_us = a->at_us;
		if ((int64_t)(sent_us - q->sent_us) > 0 || q->begun_us == a->at_us)
			q->sent_us = sent_us;
	}
}

void quality_learn(struct quality *q, const struct arrival *arrivals, size_t count)
{
	for (size_t i = 0; i < count; i++)
		candidate_beat(q->candidate, &arrivals[i].beat, arrivals[i].at_us);
}

void quality_add(struct quality *q, const struct arrival *arrivals, size_t count)
{
	for (size_t i = 0; i < count; i += BLOCK)
		measure_block(q, arrivals + i, count - i < BLOCK ? count - i : BLOCK);
}

void quality_restart(struct quality *q)
{
	if (!q->is_begun)
		return;
	q->time += seconds(q->last_us - q->begun_us);
	q->cycle_us -= q->last_us; /* the cycle resumes with the next sender */
	q->is_begun = false;
	q->is_suspected = false;
	candidate_reset(q->candidate);
}

/* --- The result. */

/* Return the 95% margin of error. For a single sample, assume an exponential distribution. */
static double error_of(double count, double mean, double squares)
{
	double variance =
		count < 2 ? mean * mean : fmax(squares - count * mean * mean, 0) / (count - 1);

	return deviations_95 * sqrt(variance / count);
}

void quality_result(const struct quality *q, struct quality_result *out)
{
	double n = (double)q->count, share, squares;

	*out = (struct quality_result){ .mistakes = q->count,
					.time = q->time + seconds(q->last_us - q->begun_us),
					.detect_max = q->detect_max };
	if (q->detect_span > 0)
		out->detect = q->detect_integral / q->detect_span;
	out->accuracy.value = 1;
	if (q->count == 0)
		return;
	out->every.value = out->time / n;
	out->every.error = error_of(n, q->cycles / n, q->cycles_2);
	out->duration.value = q->mistakes / n;
	out->duration.error = error_of(n, q->mistakes / n, q->mistakes_2);
	share = q->mistakes / out->time;
	squares = q->mistakes_2 - 2 * share * q->products + share * share * q->cycles_2;
	out->accuracy.value = 1 - share;
	out->accuracy.error = error_of(n, 0, squares) / out->every.value;
	if (q->count == 1)
		out->accuracy.error = deviations_95 * share;
}
