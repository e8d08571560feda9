/*
 * hbmon plan: computes the heartbeat interval that meets given failure detection targets.
 */
#include "core/detect/interval_plan.h"

#include <stddef.h>
#include <stdio.h>

#include "cli/row.h"
#include "os/log.h"
#include "verbs.h"

#include "base/banned.h"

struct plan_config {
	uint64_t detect_ms, mistake_every_ms, mistake_for_ms, delay_ms, jitter_ms, loss;
	int is_json;
};

static struct plan_config config = { .detect_ms = 3000,
				     .mistake_every_ms = 30ULL * 86400000,
				     .mistake_for_ms = 60000,
				     .delay_ms = 10,
				     .jitter_ms = 10,
				     .loss = 1000 };

#define TIME(field) \
	.kind = OPT_DURATION, .argument = "TIME", .max = (uint64_t)1 << 40, \
	.offset = offsetof(struct plan_config, field)

/* clang-format off */
static const struct opt options[] = {
	{ .name = "detect", .help = "maximum time to detect a failure (default: 3s)",
	  .min = 1, TIME(detect_ms) },
	{ .name = "mistake-every", .help = "minimum mean time between false alarms (default: "
	                                   "30d)",
	  .min = 1, TIME(mistake_every_ms) },
	{ .name = "mistake-for", .help = "maximum mean duration of a false alarm (default: 1m)",
	  .min = 1, TIME(mistake_for_ms) },
	{ .name = "packet-loss", .kind = OPT_DECIMAL, .argument = "PERCENT", .max = 99000,
	  .offset = offsetof(struct plan_config, loss),
	  .help = "percentage of heartbeats that are lost (default: 1)" },
	{ .name = "latency", .help = "mean network delay (default: 10ms)",
	  TIME(delay_ms) },
	{ .name = "jitter", .help = "standard deviation of the delay (default: 10ms)",
	  TIME(jitter_ms) },
	{ .name = "json", .letter = 'j', .kind = OPT_FLAG, .value = 1,
	  .offset = offsetof(struct plan_config, is_json), .help = "write a JSON object" },
	{ .name = NULL },
};
/* clang-format on */

static enum exit_code run(const void *given, struct opt_operands operands, struct out *out)
{
	const struct plan_config *c = given;
	struct interval_plan_goal target = { .detect = (double)c->detect_ms / 1000,
					     .mistake_every = (double)c->mistake_every_ms / 1000,
					     .mistake_for = (double)c->mistake_for_ms / 1000,
					     .loss = (double)c->loss / 100000,
					     .delay_mean = (double)c->delay_ms / 1000,
					     .delay_deviation = (double)c->jitter_ms / 1000 };
	struct interval_plan plan;
	struct row row;

	(void)operands;
	if (!interval_plan_compute(&target, &plan)) {
		log_error("cannot meet these targets: no interval is short enough; hint: "
			  "increase --detect");
		return EXIT_NO;
	}
	row_open(&row, out, c->is_json ? ROW_JSON : ROW_TABLE);
	row_number(&row, "interval_ms", (uint64_t)(plan.interval * 1000));
	row_number(&row, "margin_ms", c->detect_ms - (uint64_t)(plan.interval * 1000));
	row_number(&row, "losses", plan.losses);
	row_close(&row);
	return EXIT_YES;
}

const struct opt_verb plan_verb = {
	.name = "plan",
	.summary = "Compute the heartbeat interval for a detection time and false alarm rate.",
	.operands = "",
	.options = options,
	.config = &config,
	.run = run,
};
