/*
 * Tests that compare the measured quality of service of failure detectors with the theoretical
 * values for the same model.
 */
#include "bench/detectors/quality.h"

#include <math.h>

#include "unit/unit.h"

enum {
	BLOCK = 1000
};

static void measure(const struct arrivals_model *model, const char *detector, size_t blocks,
		    struct quality_result *out)
{
	static struct arrival beats[BLOCK];
	struct candidate_rule rule;
	struct arrivals arrivals;
	struct quality *q;

	assert_true(candidate_parse(span_str(detector), &rule));
	q = quality_new(&rule);
	arrivals_init(&arrivals, model, unit_seed(11));
	arrivals_next(&arrivals, beats, BLOCK);
	quality_learn(q, beats, BLOCK);
	for (size_t i = 0; i < blocks; i++) {
		arrivals_next(&arrivals, beats, BLOCK);
		quality_add(q, beats, BLOCK);
	}
	quality_result(q, out);
	quality_free(q);
}

/*
 * --- Theorem 5 of Chen, Toueg and Aguilera, for exponential delays and one heartbeat per second.
 */

struct theory {
	/* margin: from a heartbeat's send time to its freshness point. */
	double loss, delay, margin;
	double every, duration, suspected;
};

/* Return the probability that no fresh heartbeat has arrived x seconds after a freshness point. */
static double none_came(const struct theory *t, double x)
{
	double result = 1;

	for (int j = 0; j <= (int)ceil(t->margin); j++) {
		double room = t->margin + x - j;

		result *= t->loss + (1 - t->loss) * (room > 0 ? exp(-room / t->delay) : 1);
	}
	return result;
}

static void solve(struct theory *t)
{
	static const int steps = 100000;
	double sum = 0, begin;

	begin = (1 - t->loss) * (1 - exp(-(t->margin + 1) / t->delay)) * none_came(t, 0);
	for (int i = 0; i < steps; i++)
		sum += none_came(t, (i + 0.5) / steps) / steps;
	t->every = 1 / begin;
	t->duration = sum / begin;
	t->suspected = sum;
}

/*
 * error is a 95% confidence interval. Allow three times that, so the test does not fail by chance.
 */
static bool agrees(struct quality_mean actual, double expected)
{
	if (fabs(actual.value - expected) <= 3 * actual.error)
		return true;
	print_message("# have %g +- %g, want %g\n", actual.value, actual.error, expected);
	return false;
}

static void test_quality__measurements_match_the_theory(void **state)
{
	static const struct {
		const char *detector;
		double loss, detect;
	} points[] = { { "nfde:1480ms", 0.01, 1.5 },
		       { "nfde:2230ms", 0.03, 2.25 },
		       { "nfde:3480ms", 0.1, 3.5 } };

	(void)state;
	for (size_t i = 0; i < sizeof(points) / sizeof(points[0]); i++) {
		struct arrivals_model model = { .interval = 1,
						.delay = 0.02,
						.loss = points[i].loss };
		struct theory t = { .loss = model.loss,
				    .delay = model.delay,
				    .margin = points[i].detect - model.interval };
		struct quality_result r;

		solve(&t);
		measure(&model, points[i].detector, 300, &r);
		assert_true(r.mistakes > 50);
		assert_true(agrees(r.every, t.every));
		assert_true(agrees(r.duration, t.duration));
		assert_true(agrees(r.accuracy, 1 - t.suspected));
		assert_true(fabs(r.detect_max - points[i].detect) < 0.05);
		assert_true(fabs(r.detect - (points[i].detect - 0.5 - model.loss)) < 0.05);
	}
}

/* The paper gives a mean time between mistakes of 1.01e4 s for a detection time of 2.25 s. */
static void test_quality__the_formula_reproduces_the_published_result(void **state)
{
	struct theory t = { .loss = 0.01, .delay = 0.02, .margin = 1.25 };

	(void)state;
	solve(&t);
	assert_true(fabs(t.every / 1.01e4 - 1) < 0.005);
}

/*
 * Given the same worst-case detection time as phi accrual with its usual threshold, the monitor's
 * detector makes at most 1/50 as many mistakes. Phi mistakes a lost heartbeat for a failure, and
 * each long silence raises its timeout for the next thousand heartbeats.
 */
static void test_quality__nfde_makes_fifty_times_fewer_mistakes_than_phi(void **state)
{
	static const struct arrivals_model bursts = { .interval = 0.1,
						      .delay = 0.01,
						      .loss = 0.0035,
						      .outage = { .median = 0.1, .every = 350 } },
					   pauses = { .interval = 0.5,
						      .delay = 0.01,
						      .loss = 0.0035,
						      .pause = { .median = 0.2, .every = 500 } };
	const struct arrivals_model *models[] = { &bursts, &pauses };

	(void)state;
	for (int i = 0; i < 2; i++) {
		struct quality_result phi, nfde;
		char detector[32];

		measure(models[i], "phi:8", 1500, &phi);
		(void)snprintf(detector, sizeof(detector), "nfde:%dms",
			       (int)(phi.detect_max * 1000) - 30);
		measure(models[i], detector, 1500, &nfde);
		print_message("# phi: %g s within %g s; nfde: %g s within %g s\n", phi.every.value,
			      phi.detect_max, nfde.every.value, nfde.detect_max);
		assert_true(nfde.detect_max <= phi.detect_max);
		assert_true(nfde.mistakes * 50 <= phi.mistakes);
	}
}

static void test_quality__time_between_sender_restarts_is_not_counted(void **state)
{
	struct candidate_rule rule = { .kind = CANDIDATE_FIXED, .setting = 1.5 };
	struct quality *q = quality_new(&rule);
	struct arrival beats[100];
	struct quality_result r;

	(void)state;
	for (uint64_t start = 0; start < 3; start++) {
		for (uint64_t i = 0; i < 100; i++) {
			beats[i].beat = (struct detector_beat){ .number = i + 1,
								.sent_us = i * 1000000,
								.interval_us = 1000000 };
			beats[i].at_us = (start * 1000 + i + (i >= 50 ? 1 : 0)) * 1000000;
		}
		quality_restart(q);
		quality_add(q, beats, 100);
	}
	quality_result(q, &r);
	assert_int_equal(r.mistakes, 3); /* one delay of a second in each of the three runs */
	assert_true(fabs(r.time - 300) < 1e-6);
	assert_true(fabs(r.every.value - 100) < 1e-6);
	assert_true(fabs(r.duration.value - 0.5) < 1e-6);
	assert_true(fabs(r.accuracy.value - (1 - 0.5 / 100)) < 1e-6);
	quality_free(q);
}
