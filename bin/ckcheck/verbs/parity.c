/*
 * Defines the options of `ckcheck parity`, which writes RAID parity over files.
 *
 * The work is in bin/ckcheck/standalone/parity_create.c.
 */
#include "bin/ckcheck/verbs/parity.h"

#include "bin/ckcheck/standalone/parity_create.h"
#include "bin/ckcheck/verbs/common_options.h"

#include "base/banned.h"

static enum exit_code parity_run(const void *config, struct opt_operands operands, struct out *out)
{
	return parity_create(config, operands, out);
}

static struct parity_config parity_config;

static const struct opt parity_options[] = {
	OPT_TEXTS("output", 'o', parity_config, outputs, "FILE",
		  "write parity to FILE; specify twice to survive the loss of two files",
		  .hint = OPT_HINT_FILE),
	OPT_FLAG("replace", 0, parity_config, is_replacing, "replace existing parity files"),
	OPT_TEXT("directory", 'C', parity_config, directory, "DIR",
		 "resolve all names, including those of -o, relative to DIR", .hint = OPT_HINT_DIR),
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
	.example = "ckcheck parity -o disk3/parity disk1/image disk2/image\n",
};
