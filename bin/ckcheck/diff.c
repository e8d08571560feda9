/*
 * The options of the diff verb. The work is in engine/ckcheck/compare/manifest_diff.c.
 */
#include "diff.h"

#include "engine/ckcheck/compare/manifest_diff.h"
#include "common_options.h"
#include "inputs.h"

#include "base/banned.h"

static enum exit_code diff_run(const void *config, struct opt_operands operands, struct out *out)
{
	if (!inputs_check(operands, NULL))
		return EXIT_USAGE;
	return manifest_diff(config, operands, out);
}

static struct verify_config diff_config = { .alg = -1, .progress = PROGRESS_OFF };

static const struct opt diff_options[] = {
	STATUS(verify_config),
	ZERO(verify_config, "end each record with NUL and do not escape names"),
	MAC_OPTION(verify_config, hmac, "require both manifests to have a valid HMAC for this key"),
	JSON(verify_config),
	{ .name = NULL },
};

const struct opt_verb diff_verb = {
	.name = "diff",
	.summary = "Compare two manifests without reading the files.",
	.page = "ckcheck-verify",
	.operands = "OLD NEW",
	.hint = OPT_HINT_FILE,
	.operands_min = 2,
	.operands_max = 2,
	.options = diff_options,
	.config = &diff_config,
	.run = diff_run,
};
