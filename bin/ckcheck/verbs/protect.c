/*
 * Defines the options of `ckcheck protect`, which creates a PAR2 set.
 *
 * The work is in bin/ckcheck/standalone/par2_create.c.
 */
#include "bin/ckcheck/verbs/protect.h"

#include "codec/manifest/par2.h"
#include "bin/ckcheck/standalone/par2_create.h"
#include "bin/ckcheck/verbs/common_options.h"

#include "base/banned.h"

static enum exit_code protect_run(const void *config, struct opt_operands operands, struct out *out)
{
	return par2_create(config, operands, out);
}

static struct protect_config protect_config = { .redundancy = 5 };

static const struct opt protect_options[] = {
	OUTPUT(protect_config, "write the set to FILE and its volumes (default: OPERAND.par2)"),
	OPT_NUMBER("redundancy", 0, protect_config, redundancy, "PERCENT", 1, 100,
		   "percentage of blocks that can be lost and restored (default: 5)"),
	OPT_SIZE("block-size", 0, protect_config, block_size, "SIZE", 4, LIMIT_PAR2_SLICE_BYTES,
		 "block size, a multiple of 4 (default: chosen for about 2000 blocks)"),
	OPT_FLAG("recursive", 'r', protect_config, is_recursive,
		 "protect the regular files in directories, recursively"),
	WALK_LIMITS(protect_config, limits),
	CHDIR_OPTION(protect_config, directory),
	JOBS(protect_config),
	WRITTEN(protect_config),
	PROGRESS(protect_config),
	{ .name = NULL },
};

const struct opt_verb protect_verb = {
	.name = "protect",
	.summary = "Create a PAR2 recovery set for files.",
	.page = "ckcheck-repair",
	.operands = "FILE...",
	.hint = OPT_HINT_FILE,
	.operands_min = 1,
	.operands_max = SIZE_MAX,
	.options = protect_options,
	.config = &protect_config,
	.run = protect_run,
	.example = "ckcheck protect --redundancy 10 logs.tar.gz\n",
};
