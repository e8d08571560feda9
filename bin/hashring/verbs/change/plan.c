/*
 * `hashring plan` compares an old and a new ring, and reports how much data would move between
 * which nodes.
 */

#include "os/log.h"
#include "bin/hashring/keys/input.h"
#include "bin/hashring/verbs/change/comparison.h"
#include "bin/hashring/verbs/change/steps.h"
#include "bin/hashring/verbs/output.h"
#include "bin/hashring/verbs/ring_load.h"
#include "bin/hashring/verbs/verbs.h"

#include "base/banned.h"

struct plan_config {
	int layout; /* enum ring_layout, for server lists; -1 if not specified */
	struct record_choice records;
	struct replica_choice replicas;
	struct comparison comparison;
	uint64_t steps; /* 0 if not specified */
	const char *output;
};

/* Return an error message if an option would have no effect, or else NULL. */
static const char *config_validate(const struct plan_config *c)
{
	bool reads_keys = c->comparison.reads_keys || c->comparison.lists_keys;

	if (c->comparison.rate > 0 && !reads_keys)
		return "--bandwidth: needs --keys or --moves, and a size after each key";
	if (c->steps == 0 && c->output != NULL)
		return "--output: needs --steps";
	return NULL;
}

static enum exit_code compare(const struct plan_config *c, const struct comparison *comparison,
			      const struct loaded_ring *old, const struct loaded_ring *new,
			      struct out *out)
{
	struct steps_config steps = { .count = c->steps,
				      .output = c->output,
				      .replicas = c->replicas,
				      .comparison = *comparison };

	return c->steps > 0 ? steps_print(&steps, old, new, out)
			    : comparison_print(comparison, old, new, out);
}

/* Run `hashring plan OLD NEW`. */
static enum exit_code plan_run(const void *config, struct opt_operands operands, struct out *out)
{
	const struct plan_config *c = config;
	struct comparison comparison = c->comparison;
	struct ring_choice choice = { .layout = c->layout };
	struct loaded_ring old, new;
	const char *problem = config_validate(c);
	enum exit_code code;

	if (problem != NULL) {
		log_error("%s", problem);
		return EXIT_USAGE;
	}
	comparison.records = c->records;
	/* --moves and --manifest imply --keys. */
	comparison.reads_keys |= comparison.lists_keys | comparison.is_manifest;
	comparison.has_steps = c->steps > 0;
	choice.path = operands.items[0];
	code = loaded_ring_open_replicated(&old, &choice, comparison.reads_keys, &c->replicas);
	if (code != EXIT_YES)
		return code;
	choice.path = operands.items[1];
	code = loaded_ring_open_next(&new, &old, &choice, comparison.reads_keys, &c->replicas);
	if (code == EXIT_YES) {
		if (!comparison.reads_keys && c->steps == 0 && input_may_have_records())
			log_warning_hint("standard input is ignored",
					 "use --keys to read keys from it");
		code = compare(c, &comparison, &old, &new, out);
		loaded_ring_release(&new);
	}
	loaded_ring_release(&old);
	return code;
}

static struct plan_config plan_config = { .layout = -1,
					  .replicas = REPLICA_DEFAULTS,
					  .comparison = { .max_move = COMPARISON_ALL } };

static const struct opt plan_options[] = {
	OPT_CHOICE("layout", 'l', plan_config, layout, "LAYOUT", ring_layout_names,
		   "layout for server lists (default: ring)"),
	REPLICA_OPTIONS(plan_config),
	OPT_FLAG("keys", 0, plan_config, comparison.reads_keys,
		 "count the keys on standard input: KEY or KEY TAB BYTES per line"),
	OPT_FLAG("moves", 0, plan_config, comparison.lists_keys,
		 "like --keys, but print each move: KEY, FROM, TO, DROP (with -R), BYTES"),
	OPT_FLAG("manifest", 0, plan_config, comparison.is_manifest,
		 "like --keys, but read a checksum manifest, whose paths are the keys",
		 .conflicts = "bandwidth"),
	OPT_NUMBER("steps", 0, plan_config, steps, "N", 2, LIMIT_RING_STEPS,
		   "split the change into N steps, and print the weights for each",
		   .conflicts = "keys moves manifest"),
	OPT_TEXT("output", 'o', plan_config, output, "PATTERN",
		 "write a ring file for each step; %n is replaced by the step number",
		 .hint = OPT_HINT_FILE, .validate = output_pattern_validate),
	OPT_DECIMAL("max-move", 0, plan_config, comparison.max_move, "PERCENT", 0, COMPARISON_ALL,
		    "exit with status 1 if more than this share of the data moves (per step)"),
	OPT_SIZE("bandwidth", 0, plan_config, comparison.rate, "BYTES", 1, UINT64_MAX,
		 "estimate the transfer time at this many bytes per second"),
	OPT_FLAG("json", 0, plan_config, comparison.is_json,
		 "print pairs of nodes as JSON objects"),
	RECORD_OPTIONS(plan_config),
	{ .name = NULL },
};

const struct opt_verb plan_verb = {
	.name = "plan",
	.summary = "Show how many keys a ring change would move, and between which nodes.",
	.page = "hashring-change",
	.operands = "OLD NEW",
	.hint = OPT_HINT_FILE,
	.operands_min = 2,
	.operands_max = 2,
	.options = plan_options,
	.config = &plan_config,
	.run = plan_run,
	.example = "hashring plan ring.conf new.conf\n",
};
