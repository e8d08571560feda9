/*
 * Each detector computes its deadline when a heartbeat arrives. Phi and its variants are published
 * as a suspicion level that grows during silence. Here their formulas are solved for the time at
 * which that level reaches the threshold, which is equivalent.
 */
#include "candidate.h"

#include <math.h>
#include <string.h>

#include "base/assert.h"
#include "base/mem.h"
#include "base/num.h"

#include "base/banned.h"

static const double second_us = 1e6;

/* Akka: PhiAccrualFailureDetector.scala; 5.22599 solves its formula for phi = 8. */
static const double akka_deviations = 5.22599, akka_deviation_min_us = 1e5,
		    akka_first_estimate_us = 1e6;

/* From Cassandra's FailureDetector.java, which ignores longer inter-arrival times. */
static const double cassandra_first_us = 2e6, cassandra_longest_us = 2e6;

/* Bertier: the smoothing gain for the error, and the error's weight in the margin. */
static const double bertier_gain = 0.1, bertier_weight = 1;

struct gaps {
	double us[CANDIDATE_GAPS];
	double sum, squares;
	uint32_t count, next;
};

struct candidate {
	struct candidate_rule rule;
	struct detector detector;
	uint64_t deadline_us;
	double deviations; /* CANDIDATE_PHI: standard deviations beyond the mean */
	struct gaps gaps;
	double error_us, error_size_us; /* CANDIDATE_BERTIER: smoothed error and deviation */
};

static const struct {
	const char *name;
	bool has_time;
	double setting;
} kinds[CANDIDATE_KINDS] = {
	[CANDIDATE_NFDE] = { "nfde", true, 3 },
	[CANDIDATE_FIXED] = { "fixed", true, 3 },
	[CANDIDATE_PHI] = { "phi", false, 8 },
	[CANDIDATE_AKKA] = { "akka", true, 3 },
	[CANDIDATE_CASSANDRA] = { "cassandra", false, 8 },
	[CANDIDATE_BERTIER] = { "bertier", false, 4 },
};

const char *candidate_name(enum candidate_kind kind)
{
	return kinds[kind].name;
}

bool candidate_has_time(enum candidate_kind kind)
{
	return kinds[kind].has_time;
}

bool candidate_parse(struct span text, struct candidate_rule *out)
{
	static const uint64_t longest_ms = 86400000, highest = 300000; /* thousandths */
	struct span name, setting = text;
	uint64_t number;

	(void)span_cut(&setting, ':', &name); /* always yields a first part */
	for (int i = 0; i < CANDIDATE_KINDS; i++) {
		if (!span_equal(name, span_str(kinds[i].name)))
			continue;
		*out = (struct candidate_rule){ .kind = (enum candidate_kind)i,
						.setting = kinds[i].setting };
		if (setting.data == NULL)
			return true;
		if (kinds[i].has_time ? num_parse_duration(setting, 1, longest_ms, &number) < 0
				      : num_parse_decimal(setting, 1, highest, &number) < 0)
			return false;
		out->setting = (double)number / 1000;
		return true;
	}
	return false;
}

/* --- Inter-arrival times. */

static void add_gap(struct gaps *g, double us)
{
	if (g->count == CANDIDATE_GAPS) {
		g->sum -= g->us[g->next];
		g->squares -= g->us[g->next] * g->us[g->next];
	} else {
		g->count++;
	}
	g->us[g->next] = us;
	g->next = (g->next + 1) % CANDIDATE_GAPS;
	g->sum += us;
	g->squares += us * us;
}

static double mean_of(const struct gaps *g)
{
	return g->sum / g->count;
}

static double deviation_of(const struct gaps *g)
{
	double mean = mean_of(g);

	return sqrt(fmax(g->squares / g->count - mean * mean, 0));
}

/* --- The timeout of each detector. */

/* Return z such that a standard normal variable exceeds z with probability 10^-phi. */
static double deviations_of(double phi)
{
	double low = -37, high = 37; /* beyond this, the tail underflows a double */

	for (int i = 0; i < 60; i++) {
		double middle = (low + high) / 2;

		if (-log10(erfc(middle / sqrt(2)) / 2) < phi)
			low = middle;
		else
			high = middle;
	}
	return high;
}

static double phi_timeout_us(struct candidate *c, const struct detector_beat *beat, double gap_us)
{
	if (gap_us > 0)
		add_gap(&c->gaps, gap_us);
	if (c->gaps.count == 0)
		return 2.0 * beat->interval_us;
	return mean_of(&c->gaps) + c->deviations * deviation_of(&c->gaps);
}

/* Akka does not add a gap to its history if the gap caused a suspicion. */
static double akka_timeout_us(struct candidate *c, double gap_us, bool is_suspected)
{
	double deviation_us;

	if (gap_us == 0) {
		add_gap(&c->gaps, akka_first_estimate_us * 3 / 4);
		add_gap(&c->gaps, akka_first_estimate_us * 5 / 4);
	} else if (!is_suspected) {
		add_gap(&c->gaps, gap_us);
	}
	deviation_us = fmax(deviation_of(&c->gaps), akka_deviation_min_us);
	return mean_of(&c->gaps) + c->rule.setting * second_us + akka_deviations * deviation_us;
}

static double cassandra_timeout_us(struct candidate *c, double gap_us)
{
	if (gap_us == 0)
		add_gap(&c->gaps, cassandra_first_us);
	else if (gap_us <= cassandra_longest_us)
		add_gap(&c->gaps, gap_us);
	return c->rule.setting * log(10) * mean_of(&c->gaps);
}

/* Smooth the prediction error as TCP smooths its round-trip time (Jacobson). */
static double bertier_margin_us(struct candidate *c, double error_us)
{
	double beyond_us = error_us - c->error_us;

	c->error_us += bertier_gain * beyond_us;
	c->error_size_us += bertier_gain * (fabs(beyond_us) - c->error_size_us);
	return bertier_weight * c->error_us + c->rule.setting * c->error_size_us;
}

/* --- Public interface. */

struct candidate *candidate_new(const struct candidate_rule *rule)
{
	struct candidate *c = mem_zalloc(1, sizeof(*c));

	c->rule = *rule;
	if (rule->kind == CANDIDATE_PHI)
		c->deviations = deviations_of(rule->setting);
	candidate_reset(c);
	return c;
}

void candidate_free(struct candidate *c)
{
	mem_free(c);
}

void candidate_reset(struct candidate *c)
{
	detector_reset(&c->detector);
	c->deadline_us = UINT64_MAX;
	c->gaps.count = c->gaps.next = 0;
	c->gaps.sum = c->gaps.squares = 0;
	c->error_us = c->error_size_us = 0;
}

static uint64_t after(uint64_t from_us, double us)
{
	return from_us + (uint64_t)(int64_t)us;
}

void candidate_beat(struct candidate *c, const struct detector_beat *beat, uint64_t now_us)
{
	struct detector *d = &c->detector;
	bool is_first = d->last_number == 0, is_suspected = now_us >= c->deadline_us;
	double gap_us = is_first ? 0 : (double)(now_us - d->last_at_us), error_us = 0;

	if (!is_first && c->rule.kind == CANDIDATE_BERTIER)
		error_us = (double)(int64_t)(now_us - detector_expected_us(d, beat->sent_us));
	if (beat->number <= d->last_number) {
		detector_beat(d, beat, now_us);
		return; /* reordered or duplicate */
	}
	detector_beat(d, beat, now_us);
	switch (c->rule.kind) {
	case CANDIDATE_NFDE:
		c->deadline_us = detector_deadline(d, (uint64_t)(c->rule.setting * second_us));
		break;
	case CANDIDATE_FIXED:
		c->deadline_us = after(now_us, c->rule.setting * second_us);
		break;
	case CANDIDATE_PHI:
		c->deadline_us = after(now_us, phi_timeout_us(c, beat, gap_us));
		break;
	case CANDIDATE_AKKA:
		c->deadline_us = after(now_us, akka_timeout_us(c, gap_us, is_suspected));
		break;
	case CANDIDATE_CASSANDRA:
		c->deadline_us = after(now_us, cassandra_timeout_us(c, gap_us));
		break;
	case CANDIDATE_BERTIER:
		c->deadline_us = after(detector_expected_us(d, beat->sent_us + beat->interval_us),
				       bertier_margin_us(c, error_us));
		break;
	case CANDIDATE_KINDS:
		assert(false);
	}
}

uint64_t candidate_deadline(const struct candidate *c)
{
	return c->deadline_us;
}
