/*
 * Defines the options of `ckcheck parity`, which writes RAID parity over files.
 *
 * The work is in engine/ckcheck/standalone/parity_create.c.
 */
#include "parity.h"

#include "engine/ckcheck/standalone/parity_create.h"
#include "common_options.h"

#include "base/banned.h"

static enum exit_code parity_run(const void *config, struct opt_operands operands, struct out *out)
{
	return parity_create(config, operands, out);
}

static struct parity_config parity_config;

static const struct opt parity_options[] = {
	{ .name = "output",
	  .letter = 'o',
	  OPT_BIND(OPT_TEXTS, struct parity_config, outputs),
	  .argument = "FILE",
	  .hint = OPT_HINT_FILE,
	  .help = "write parity to FILE; specify twice to survive the loss of two files" },
	FLAG(parity_config, is_replacing, 1, "replace", 0, "replace existing parity files"),
	{ .name = "directory",
	  .letter = 'C',
	  OPT_BIND(OPT_TEXT, struct parity_config, directory),
	  .argument = "DIR",
	  .hint = OPT_HINT_DIR,
	  .help = "resolve all names, including those of -o, relative to DIR" },
	JOBS(parity_config),
	WRITTEN(parity_config),
	PROGRESS(parity_config),
	{ .name = NULL },
};

const struct opt_verb parity_verb = {
	.name = "parity",
	.summary = "Create RAID 5 or RAID 6 parity for files on different disks.",
	.page = "ckcheck-repair",
	.operands = "FILE FILE...",
	.hint = OPT_HINT_FILE,
	.operands_min = 2,
	.operands_max = SIZE_MAX,
	.options = parity_options,
	.config = &parity_config,
	.run = parity_run,
};
