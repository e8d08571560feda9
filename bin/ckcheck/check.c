/*
 * Chooses the verifier for each operand of ckcheck check.
 */
#include "check.h"

#include "integrity/manifest/verify.h"
#include "integrity/parity/volumes.h"
#include "net/http/download.h"
#include "common_options.h"
#include "par2_check.h"
#include "parity_repair.h"

#include "base/banned.h"

static enum exit_code check_set(const struct check_config *config, const char *path,
				struct progress *progress, struct out *out)
{
	return volumes_are_meant(path) ? par2_check(config, path, progress, out)
				       : parity_check(config, path, progress, out);
}

static enum exit_code check_run(const void *config, struct opt_operands operands, struct out *out)
{
	return check_all(config, operands, out, check_set);
}

static struct check_config check_config = { .alg = -1, .size_max = LIMIT_DOWNLOAD_BYTES };

static const struct opt check_options[] = {
	DIGEST(check_config, "take all lines for this algorithm (default: as they say themselves)"),
	QUIET(check_config),
	STATUS(check_config),
	FLAG(check_config, is_lenient, 0, "strict", 0, "malformed lines are an error (default)"),
	FLAG(check_config, is_lenient, 1, "lenient", 0,
	     "pass over malformed lines, as sha256sum does"),
	FLAG(check_config, ignores_missing, 1, "ignore-missing", 0,
	     "pass over files that do not exist"),
	FLAG(check_config, is_basename, 1, "basename", 0,
	     "look for files by the last part of their names alone"),
	ZERO(check_config, "end verdicts with NUL and escape nothing"),
	VERIFYING,
	{ .name = "base",
	  .kind = OPT_TEXT,
	  .argument = "URL",
	  .offset = offsetof(struct check_config, base),
	  .help = "read the files from a web server, below this address" },
	MAX_SIZE(check_config),
	HASHING(check_config),
	{ .name = NULL },
};

const struct opt_verb check_verb = {
	.name = "check",
	.summary = "Checks files against the checksums in manifests and PAR2 files.",
	.operands = "[MANIFEST...]",
	.hint = OPT_HINT_FILE,
	.operands_max = SIZE_MAX,
	.options = check_options,
	.config = &check_config,
	.run = check_run,
};
