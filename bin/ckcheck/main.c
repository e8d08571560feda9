/*
 * ckcheck: checksums of files, made and checked.
 */
#define BANNED_HOME_OF_ENVIRONMENT
#include <stdint.h>
#include <stdlib.h>

#include "cli/opt.h"
#include "codec/accel/cpu.h"
#include "check.h"
#include "options.h"

#include "base/banned.h"

static const struct opt_verb sum_verb = {
	.name = "sum",
	.summary = "Prints the checksums of files, in the format of sha256sum.",
	.operands = "[FILE...]",
	.hint = OPT_HINT_FILE,
	.operands_max = SIZE_MAX,
	.options = sum_options,
	.config = &sum_config,
	.run = sum_run,
};

static const struct opt_verb check_verb = {
	.name = "check",
	.summary = "Checks files against the checksums in manifests and PAR2 files.",
	.operands = "[MANIFEST...]",
	.hint = OPT_HINT_FILE,
	.operands_max = SIZE_MAX,
	.options = check_options,
	.config = &check_config,
	.run = check_run,
};

static const struct opt_verb audit_verb = {
	.name = "audit",
	.summary = "Checks a manifest, and finds files that are new or have moved.",
	.operands = "MANIFEST [FOLDER...]",
	.hint = OPT_HINT_FILE,
	.operands_min = 1,
	.operands_max = SIZE_MAX,
	.options = audit_options,
	.config = &audit_config,
	.run = audit_run,
};

static const struct opt_verb update_verb = {
	.name = "update",
	.summary = "Brings a manifest up to date; only files that were written since are read.",
	.operands = "MANIFEST [FOLDER...]",
	.hint = OPT_HINT_FILE,
	.operands_min = 1,
	.operands_max = SIZE_MAX,
	.options = update_options,
	.config = &update_config,
	.run = update_run,
};

static const struct opt_verb scrub_verb = {
	.name = "scrub",
	.summary = "Checks a part of a manifest each time, so that all files get their turn.",
	.operands = "MANIFEST",
	.hint = OPT_HINT_FILE,
	.operands_min = 1,
	.operands_max = 1,
	.options = scrub_options,
	.config = &scrub_config,
	.run = scrub_run,
};

static const struct opt_verb test_verb = {
	.name = "test",
	.summary = "Tests gzip, zlib, zip and PNG files by the checksums inside of them.",
	.operands = "[FILE...]",
	.hint = OPT_HINT_FILE,
	.operands_max = SIZE_MAX,
	.options = test_options,
	.config = &test_config,
	.run = test_run,
};

static const struct opt_verb pipe_verb = {
	.name = "pipe",
	.summary = "Passes its input on if it has this checksum, else nothing of it.",
	.operands = "DIGEST",
	.operands_min = 1,
	.operands_max = 1,
	.options = pipe_options,
	.config = &pipe_config,
	.run = pipe_run,
};

static const struct opt_verb protect_verb = {
	.name = "protect",
	.summary = "Writes PAR2 files, from which damaged and lost files can be restored.",
	.operands = "FILE...",
	.hint = OPT_HINT_FILE,
	.operands_min = 1,
	.operands_max = SIZE_MAX,
	.options = protect_options,
	.config = &protect_config,
	.run = protect_run,
};

static const struct opt_verb parity_verb = {
	.name = "parity",
	.summary = "Writes parity over files on different disks, as RAID 5 and 6 do.",
	.operands = "FILE FILE...",
	.hint = OPT_HINT_FILE,
	.operands_min = 2,
	.operands_max = SIZE_MAX,
	.options = parity_options,
	.config = &parity_config,
	.run = parity_run,
};

static const struct opt_verb repair_verb = {
	.name = "repair",
	.summary = "Restores damaged and lost files from PAR2 or parity files.",
	.operands = "SET... [FILE...]",
	.hint = OPT_HINT_FILE,
	.operands_min = 1,
	.operands_max = SIZE_MAX,
	.options = repair_options,
	.config = &repair_config,
	.run = repair_run,
};

static const struct opt_verb list_verb = {
	.name = "list",
	.summary = "Prints the files of a PAR2 set as a manifest for md5sum.",
	.operands = "PAR2_FILE...",
	.hint = OPT_HINT_FILE,
	.operands_min = 1,
	.operands_max = SIZE_MAX,
	.options = list_options,
	.config = &list_config,
	.run = list_run,
};

static const struct opt_verb *const verbs[] = {
	&sum_verb,  &check_verb,   &audit_verb,  &update_verb, &scrub_verb, &test_verb,
	&pipe_verb, &protect_verb, &parity_verb, &repair_verb, &list_verb,  NULL,
};

static const struct opt_tool tool = {
	.name = "ckcheck",
	.summary = "Makes and checks checksums of files, and repairs files.",
	.verbs = verbs,
};

int main(int argc, char **argv)
{
	enum exit_code code = cpu_restrict_tool(tool.name, getenv("HOLDFAST_CPU"));

	return code == EXIT_YES ? opt_main(&tool, argc, argv) : (int)code;
}
