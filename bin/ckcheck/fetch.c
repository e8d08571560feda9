/*
 * Defines the options of `ckcheck fetch`, which downloads or copies the files of a manifest.
 *
 * The work is done in lib/engine/ckcheck/fetch.
 */
#include "fetch.h"

#include "engine/ckcheck/fetch/fetch.h"
#include "common_options.h"

#include "base/banned.h"

static enum exit_code run(const void *config, struct opt_operands operands, struct out *out)
{
	return fetch_run(config, operands, out);
}

static struct fetch_config fetch_config = { .check = { .alg = -1, .jobs = 4 } };

static const struct opt fetch_options[] = {
	{ .name = "expect",
	  OPT_BIND(OPT_TEXT, struct fetch_config, expected),
	  .argument = "DIGEST",
	  .conflicts = "hmac only basename",
	  .help = "download one file with this checksum; all operands are its URLs" },
	{ .name = "output",
	  .letter = 'o',
	  OPT_BIND(OPT_TEXT, struct fetch_config, output),
	  .argument = "FILE",
	  .hint = OPT_HINT_FILE,
	  .conflicts = "directory",
	  .help = "with --expect, the file to create (default: the name in the URL)" },
	VERIFYING,
	ONLY(NULL),
	FLAG(verify_config, is_basename, 1, "basename", 0,
	     "ignore the directory part of each name"),
	FLAG(fetch_config, is_repairing, 1, "repair", 0,
	     "replace files that differ or give I/O errors; save the old versions"),
	FLAG(verify_config, is_quiet, 1, "quiet", 'q', "list only repairs and failures"),
	ZERO(verify_config, "end each record with NUL and do not escape names"),
	JSON(verify_config),
	PROGRESS(verify_config),
	{ .name = "jobs",
	  .letter = 'j',
	  OPT_BIND(OPT_NUMBER, struct verify_config, jobs),
	  .argument = "N",
	  .min = 1,
	  .max = LIMIT_JOBS,
	  .help = "number of files to transfer at once (default: 4)" },
	MAX_SIZE(verify_config, "1G if its length is unknown"),
	{ .name = "header-file",
	  OPT_BIND(OPT_TEXT, struct fetch_config, header_file),
	  .argument = "FILE",
	  .hint = OPT_HINT_FILE,
	  .help = "read secret request headers from FILE, one per line" },
	TLS_OPTIONS(struct verify_config, tls),
	{ .name = NULL },
};

static const struct opt_group option_groups[] = {
	{ .title = "Files", .first = "expect" },
	{ .title = "Output", .first = "quiet" },
	{ .title = "Transfers", .first = "jobs" },
	{ .title = NULL },
};

const struct opt_verb fetch_verb = {
	.name = "fetch",
	.summary = "Download one file, or the files of a manifest, and verify them.",
	.page = "ckcheck-fetch",
	.operands = "MANIFEST SOURCE... | --expect DIGEST URL...",
	.hint = OPT_HINT_FILE,
	.operands_min = 1,
	.operands_max = SIZE_MAX,
	.options = fetch_options,
	.groups = option_groups,
	.config = &fetch_config,
	.run = run,
};
