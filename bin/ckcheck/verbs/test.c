/*
 * Defines the options of `ckcheck test`, which verifies the checksums embedded in files.
 *
 * The work is in bin/ckcheck/container/container_test.c.
 */
#include "bin/ckcheck/verbs/test.h"

#include "bin/ckcheck/container/container_test.h"
#include "bin/ckcheck/verbs/common_options.h"
#include "bin/ckcheck/verbs/inputs.h"

#include "base/banned.h"

static enum exit_code test_run(const void *config, struct opt_operands operands, struct out *out)
{
	if (!inputs_check(operands, NULL))
		return EXIT_USAGE;
	return container_test_files(config, operands, out);
}

static struct verify_config test_config;

static const struct opt test_options[] = {
	OPT_FLAG("recursive", 'r', verify_config, is_recursive,
		 "test the supported files in directories, recursively"),
	WALK_LIMITS(verify_config, limits),
	QUIET(verify_config),
	STATUS(verify_config),
	ZERO(verify_config, "end each record with NUL and do not escape names"),
	JOBS(verify_config),
	JSON(verify_config),
	PROGRESS(verify_config),
	{ .name = NULL },
};

const struct opt_verb test_verb = {
	.name = "test",
	.summary = "Verify the embedded checksums of gzip, zlib, zip and PNG files.",
	.operands = "[FILE...]",
	.hint = OPT_HINT_FILE,
	.operands_max = SIZE_MAX,
	.options = test_options,
	.config = &test_config,
	.run = test_run,
	.example = "ckcheck test logs.tar.gz\n",
};
