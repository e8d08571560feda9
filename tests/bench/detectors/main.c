/*
 * Compares failure detectors on heartbeats generated from a network model. tests/bench/hbmon.sh
 * runs this program; it is not installed.
 *
 *	make build/release/tests/bench/detectors/detectors
 *	build/release/tests/bench/detectors/detectors -i 100ms --outage-every 6m --detect 1s
 *
 * It prints one line per detector (see candidate.h), with these fields:
 *
 *	detector                  name and setting
 *	detect_s, detect_max_s    mean and maximum detection time
 *	mistakes                  number of false suspicions
 *	every_s                   mean time between false suspicions
 *	for_s                     mean duration of a false suspicion
 *	suspected_ppm             share of the time during which the sender was suspected
 *
 * Each of the last three is followed by its margin of error at 95 % confidence.
 */
#include <math.h>
#include <stddef.h>

#include "base/mem.h"
#include "base/num.h"
#include "cli/row.h"
#include "os/log.h"
#include "cli/opt.h"
#include "curves.h"

#include "base/banned.h"

enum {
	BLOCK = 4096, /* heartbeats generated at a time */
	SETTINGS = 12, /* settings per detector in a plot */
	FITS_MAX = 15 /* iterations of the search in fit() */
};

static const double setting_step = 0.001;

struct simulate_config {
	struct opt_texts detectors;
	uint64_t detect_ms, beats, seed;
	uint64_t interval_ms, delay_ms, loss;
	uint64_t outage_ms, outage_every_ms, pause_ms, pause_every_ms;
	const char *svg;
	int is_json;
};

static struct simulate_config config = { .beats = 1000000,
					 .seed = 1,
					 .interval_ms = 1000,
					 .delay_ms = 20,
					 .loss = 1000,
					 .outage_ms = 100,
					 .pause_ms = 200 };

#define TIME(least, field) \
	.kind = OPT_DURATION, .argument = "TIME", .min = (least), .max = 86400000, \
	.offset = offsetof(struct simulate_config, field)

/* clang-format off */
static const struct opt options[] = {
	{ .name = "detector", .kind = OPT_TEXTS, .argument = "DETECTOR",
	  .offset = offsetof(struct simulate_config, detectors),
	  .help = "detector to measure, as NAME or NAME:SETTING; repeatable (default: all)" },
	{ .name = "detect", TIME(1, detect_ms),
	  .help = "choose settings for which no failure takes longer than this to be seen" },
	{ .name = "interval", .letter = 'i', TIME(1, interval_ms),
	  .help = "time between heartbeats (default: 1s)" },
	{ .name = "delay", TIME(0, delay_ms),
	  .help = "mean time that one is under way (default: 20ms)" },
	{ .name = "loss", .kind = OPT_DECIMAL, .argument = "PERCENT", .max = 99000,
	  .offset = offsetof(struct simulate_config, loss),
	  .help = "heartbeats of a hundred that are lost (default: 1)" },
	{ .name = "outage-every", TIME(0, outage_every_ms),
	  .help = "mean time between outages of the network (default: 0, none)" },
	{ .name = "outage", TIME(1, outage_ms),
	  .help = "how long half of them last at most (default: 100ms)" },
	{ .name = "pause-every", TIME(0, pause_every_ms),
	  .help = "mean time between pauses of the sender (default: 0, none)" },
	{ .name = "pause", TIME(1, pause_ms),
	  .help = "how long half of them last at most (default: 200ms)" },
	{ .name = "beats", .kind = OPT_NUMBER, .argument = "N", .min = 1, .max = 1000000000,
	  .offset = offsetof(struct simulate_config, beats),
	  .help = "heartbeats of the model (default: 1000000)" },
	{ .name = "seed", .kind = OPT_NUMBER, .argument = "N", .max = UINT64_MAX,
	  .offset = offsetof(struct simulate_config, seed),
	  .help = "another one gives other heartbeats of the same model (default: 1)" },
	{ .name = "svg", .kind = OPT_TEXT, .argument = "FILE", .hint = OPT_HINT_FILE,
	  .offset = offsetof(struct simulate_config, svg),
	  .help = "draw mistakes against detection time, for many settings of each detector" },
	OPT_JSON(simulate_config),
	{ .name = NULL },
};
/* clang-format on */

/* --- Measuring. */

/* Feed the heartbeats of the model to each detector. Every call generates the same ones. */
static void feed_heartbeats(const struct simulate_config *c, struct quality *const *all,
			    size_t count)
{
	struct arrivals_model model = {
		.interval = (double)c->interval_ms / 1000,
		.delay = (double)c->delay_ms / 1000,
		.loss = (double)c->loss / 100000,
		.outage = { (double)c->outage_ms / 1000, (double)c->outage_every_ms / 1000 },
		.pause = { (double)c->pause_ms / 1000, (double)c->pause_every_ms / 1000 },
	};
	struct arrival *block = mem_alloc(BLOCK * sizeof(block[0]));
	struct arrivals arrivals;

	arrivals_init(&arrivals, &model, c->seed);
	arrivals_next(&arrivals, block, CANDIDATE_GAPS);
	for (size_t i = 0; i < count; i++)
		quality_learn(all[i], block, CANDIDATE_GAPS);
	for (uint64_t left = c->beats, size; left > 0; left -= size) {
		size = left < BLOCK ? left : BLOCK;
		arrivals_next(&arrivals, block, size);
		for (size_t i = 0; i < count; i++)
			quality_add(all[i], block, size);
	}
	mem_free(block);
}

static void measure(const struct simulate_config *c, struct trial *trials, size_t count)
{
	struct quality **all = mem_zalloc(count, sizeof(all[0]));

	for (size_t i = 0; i < count; i++)
		all[i] = quality_new(&trials[i].rule);
	feed_heartbeats(c, all, count);
	for (size_t i = 0; i < count; i++) {
		quality_result(all[i], &trials[i].result);
		quality_free(all[i]);
	}
	mem_free(all);
}

/*
 * Find the setting whose maximum detection time is just within detect, by linear interpolation
 * between a low and a high setting. This converges quickly, because detection time is nearly
 * proportional to the setting. Return false if even the smallest setting is too slow.
 */
static bool fit(const struct simulate_config *c, struct trial *t, double detect)
{
	struct trial low = *t, high = { .rule.setting = 0 };
	double part;

	low.rule.setting = setting_step;
	measure(c, &low, 1);
	for (int i = 0; i < FITS_MAX && low.result.detect_max < 0.99 * detect; i++) {
		measure(c, t, 1);
		if (t->result.detect_max <= detect)
			low = *t;
		else
			high = *t;
		part = (0.995 * detect - low.result.detect_max) /
		       (high.result.detect_max - low.result.detect_max);
		t->rule.setting =
			high.rule.setting == 0
				? 4 * t->rule.setting
				: low.rule.setting + fmin(fmax(part, 0.05), 0.95) *
							     (high.rule.setting - low.rule.setting);
		t->rule.setting = round(t->rule.setting / setting_step) * setting_step;
	}
	*t = low;
	return low.result.detect_max <= detect;
}

/* --- Output. */

static void write_mean(struct row *row, const char *name, const char *error_name,
		       const struct quality_mean *m)
{
	if (m->value > 0) {
		row_decimal(row, name, m->value);
		row_decimal(row, error_name, m->error);
	} else {
		row_nothing(row, name);
		row_nothing(row, error_name);
	}
}

static void write_trial(const struct trial *t, struct out *out, bool is_json)
{
	const struct quality_result *r = &t->result;
	struct quality_mean suspected = { .value = 1e6 * (1 - r->accuracy.value),
					  .error = 1e6 * r->accuracy.error };
	char name[CURVES_NAME_BYTES];
	struct row row;

	row_open(&row, out, is_json ? ROW_JSON : ROW_TSV);
	row_text(&row, "detector", span_str(curves_name(&t->rule, name)));
	row_decimal(&row, "detect_s", r->detect);
	row_decimal(&row, "detect_max_s", r->detect_max);
	row_number(&row, "mistakes", r->mistakes);
	write_mean(&row, "every_s", "every_error_s", &r->every);
	write_mean(&row, "for_s", "for_error_s", &r->duration);
	write_mean(&row, "suspected_ppm", "suspected_error_ppm", &suspected);
	row_close(&row);
}

/* --- Selection of detectors and settings. */

static enum exit_code choose(const struct simulate_config *c, struct candidate_rule *rules,
			     size_t *count_out)
{
	for (size_t i = 0; i < c->detectors.count; i++)
		if (!candidate_parse(span_str(c->detectors.items[i]), &rules[i])) {
			log_error("--detector %s: " CANDIDATE_HELP, c->detectors.items[i]);
			return EXIT_USAGE;
		}
	for (int i = 0; c->detectors.count == 0 && i < CANDIDATE_KINDS; i++)
		(void)candidate_parse(span_str(candidate_name((enum candidate_kind)i)), &rules[i]);
	*count_out = c->detectors.count == 0 ? CANDIDATE_KINDS : c->detectors.count;
	return EXIT_YES;
}

/* Return the nth setting, on a scale from suspecting after one lost heartbeat to after ten. */
static struct candidate_rule nth_setting(struct candidate_rule rule, int n, double interval)
{
	static const struct {
		double first, last; /* times are in heartbeat intervals */
	} settings[CANDIDATE_KINDS] = {
		[CANDIDATE_NFDE] = { 1.1, 10 },     [CANDIDATE_FIXED] = { 1.1, 10 },
		[CANDIDATE_PHI] = { 1, 100 },       [CANDIDATE_AKKA] = { 0.1, 10 },
		[CANDIDATE_CASSANDRA] = { 0.5, 4 }, [CANDIDATE_BERTIER] = { 1, 1000 },
	};
	double first = settings[rule.kind].first, last = settings[rule.kind].last;

	rule.setting = first * pow(last / first, (double)n / (SETTINGS - 1));
	if (candidate_has_time(rule.kind))
		rule.setting *= interval;
	return rule;
}

static enum exit_code draw(const struct simulate_config *c, const struct candidate_rule *rules,
			   size_t count, struct out *out)
{
	struct trial *trials = mem_zalloc(count * SETTINGS, sizeof(trials[0]));
	enum exit_code code;

	for (size_t i = 0; i < count * SETTINGS; i++)
		trials[i].rule = nth_setting(rules[i / SETTINGS], (int)(i % SETTINGS),
					     (double)c->interval_ms / 1000);
	measure(c, trials, count * SETTINGS);
	for (size_t i = 0; i < count * SETTINGS; i++)
		write_trial(&trials[i], out, c->is_json != 0);
	code = curves_draw(c->svg, trials, count, SETTINGS);
	mem_free(trials);
	return code;
}

static void compare(const struct simulate_config *c, const struct candidate_rule *rules,
		    size_t count, struct out *out)
{
	struct trial trials[OPT_TEXTS_MAX] = { { .rule = rules[0] } };
	char text[NUM_TEXT_BYTES];

	for (size_t i = 0; i < count; i++)
		trials[i].rule = rules[i];
	if (c->detect_ms == 0)
		measure(c, trials, count);
	for (size_t i = 0; i < count; i++)
		if (c->detect_ms == 0 || fit(c, &trials[i], (double)c->detect_ms / 1000))
			write_trial(&trials[i], out, c->is_json != 0);
		else
			log_warning("%s: takes longer than %s with every setting",
				    candidate_name(rules[i].kind),
				    num_duration_text(c->detect_ms, text));
}

static enum exit_code run(const void *given, struct opt_operands operands, struct out *out)
{
	const struct simulate_config *c = given;
	struct candidate_rule rules[OPT_TEXTS_MAX];
	size_t count;
	enum exit_code code = choose(c, rules, &count);

	(void)operands; /* there are none */
	if (code == EXIT_YES && c->svg != NULL)
		code = draw(c, rules, count, out);
	else if (code == EXIT_YES)
		compare(c, rules, count, out);
	return code;
}

static const struct opt_verb compare_verb = {
	.name = "compare",
	.summary = "Measure the detection time and false suspicions of each detector.",
	.operands = "",
	.options = options,
	.config = &config,
	.run = run,
};

static const struct opt_verb *const verbs[] = { &compare_verb, NULL };

static const struct opt_tool tool = {
	.name = "detectors",
	.summary = "Compare failure detectors on a simulated network.",
	.verbs = verbs,
	.default_verb = "compare",
};

int main(int argc, char **argv)
{
	return opt_main(&tool, argc, argv);
}
