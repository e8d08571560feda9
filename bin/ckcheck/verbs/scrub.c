/*
 * Defines the options of `ckcheck scrub`, which rereads an archive to detect bit rot.
 *
 * The work is done in bin/ckcheck/scrub.
 */
#include "bin/ckcheck/verbs/scrub.h"

#include "bin/ckcheck/scan/sidecars.h"
#include "bin/ckcheck/scrub/scrub.h"
#include "bin/ckcheck/verbs/common_options.h"

#include "base/banned.h"

static enum exit_code run(const void *config, struct opt_operands operands, struct out *out)
{
	return scrub_run(config, operands, out);
}

static struct scrub_config scrub_config = { .check.alg = -1 };

static const struct opt scrub_options[] = {
	OPT_TEXT("budget", 'b', scrub_config, budget, "BUDGET",
		 "amount to read in this run, such as 5%, 20G or 2h (default: all files)",
		 .validate = scrub_validate_budget),
	ONLY("restore"),
	OPT_SIZE("limit-rate", 0, scrub_config, rate_max, "SIZE", 1024, (uint64_t)1 << 40,
		 "read at most SIZE bytes per second, such as 20M"),
	OPT_FLAG("repair", 0, scrub_config, is_repairing,
		 "repair corrupt files and damaged recovery data"),
	OPT_TEXTS("restore", 0, scrub_config, restored, "PATH",
		  "only restore the files at or below PATH, even if edited or deleted",
		  .hint = OPT_HINT_FILE, .max = ENTRY_SELECTION_PATHS_MAX, .conflicts = "budget"),
	OPT_TEXTS("from", 0, scrub_config, from, "DIR",
		  "take intact files from the copy of the tree in DIR", .hint = OPT_HINT_DIR),
	OPT_FLAG("quiet", 'q', verify_config, is_quiet, "list only repairs and failures"),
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
	.example = "ckcheck scrub --repair archive.sums\n",
};
