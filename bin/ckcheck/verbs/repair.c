/*
 * Defines the options of `ckcheck repair`, which restores files from PAR2 and parity sets.
 *
 * The work is in bin/ckcheck/standalone/set_repair.c.
 */
#include "bin/ckcheck/verbs/repair.h"

#include "bin/ckcheck/standalone/set_repair.h"
#include "bin/ckcheck/verbs/common_options.h"

#include "base/banned.h"

static enum exit_code repair_run(const void *config, struct opt_operands operands, struct out *out)
{
	return set_repair(config, operands, out);
}

static struct repair_config repair_config;

static const struct opt repair_options[] = {
	OPT_FLAG("purge", 0, repair_config, is_purging,
		 "remove the damaged originals once all files are repaired"),
	OPT_FLAG("dry-run", 0, repair_config, is_dry_run,
		 "show what would be repaired, and change nothing"),
	OPT_FLAG("overwrite-newer", 0, repair_config, overwrites_newer,
		 "also restore files that are newer than the set, undoing their edits"),
	QUIET(repair_config),
	CHDIR_OPTION(repair_config, directory),
	JOBS(repair_config),
	JSON(repair_config),
	PROGRESS(repair_config),
	{ .name = NULL },
};

const struct opt_verb repair_verb = {
	.name = "repair",
	.summary = "Restore corrupt and missing files from a PAR2 or parity set.",
	.page = "ckcheck-repair",
	.operands = "SET... [FILE...]",
	.hint = OPT_HINT_FILE,
	.operands_min = 1,
	.operands_max = SIZE_MAX,
	.options = repair_options,
	.config = &repair_config,
	.run = repair_run,
	.example = "ckcheck repair logs.tar.gz.par2\n",
};
