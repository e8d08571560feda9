/*
 * Defines the options of `ckcheck scrub`, which rereads an archive to detect bit rot.
 *
 * The work is done in lib/engine/ckcheck/scrub.
 */
#include "scrub.h"

#include "engine/ckcheck/scan/sidecars.h"
#include "engine/ckcheck/scrub/scrub.h"
#include "common_options.h"

#include "base/banned.h"

static enum exit_code run(const void *config, struct opt_operands operands, struct out *out)
{
	return scrub_run(config, operands, out);
}

static struct scrub_config scrub_config = { .check.alg = -1 };

static const struct opt scrub_options[] = {
	{ .name = "budget",
	  .letter = 'b',
	  OPT_BIND(OPT_TEXT, struct scrub_config, budget),
	  .argument = "BUDGET",
	  .validate = scrub_validate_budget,
	  .help = "amount to read in this run, such as 5%, 20G or 2h (default: all files)" },
	ONLY("restore"),
	{ .name = "limit-rate",
	  OPT_BIND(OPT_SIZE, struct scrub_config, rate_max),
	  .argument = "SIZE",
	  .min = 1024,
	  .max = (uint64_t)1 << 40,
	  .help = "read at most SIZE bytes per second, such as 20M" },
	FLAG(scrub_config, is_repairing, 1, "repair", 0,
	     "repair corrupt files and damaged recovery data"),
	{ .name = "restore",
	  OPT_BIND(OPT_TEXTS, struct scrub_config, restored),
	  .argument = "PATH",
	  .hint = OPT_HINT_FILE,
	  .conflicts = "budget",
	  .help = "only restore the files at or below PATH, even if edited or deleted" },
	{ .name = "from",
	  OPT_BIND(OPT_TEXTS, struct scrub_config, from),
	  .max = OPT_TEXTS_CAPACITY,
	  .argument = "DIR",
	  .hint = OPT_HINT_DIR,
	  .help = "take intact files from the copy of the tree in DIR" },
	FLAG(verify_config, is_quiet, 1, "quiet", 'q', "list only repairs and failures"),
	ZERO(verify_config, "end each record with NUL and do not escape names"),
	STATE(scrub_config, SIDECAR_STATE),
	RECOVERY_DIR(scrub_config),
	VERIFYING,
	HASHING(verify_config),
	{ .name = NULL },
};

static const struct opt_group option_groups[] = {
	{ .title = "Scrubbing", .first = "budget" },
	{ .title = "Output", .first = "quiet" },
	{ .title = "Files", .first = "state" },
	{ .title = "Reading and reporting", .first = "jobs" },
	{ .title = NULL },
};

const struct opt_verb scrub_verb = {
	.name = "scrub",
	.summary = "Verify the least recently verified files, and repair bit rot.",
	.page = "ckcheck-maintain",
	.operands = "MANIFEST",
	.hint = OPT_HINT_FILE,
	.operands_min = 1,
	.operands_max = 1,
	.options = scrub_options,
	.groups = option_groups,
	.config = &scrub_config,
	.run = run,
};
