/*
 * Defines the options of `ckcheck fetch`, which downloads or copies the files of a manifest.
 *
 * The work is done in bin/ckcheck/fetch.
 */
#include "bin/ckcheck/verbs/fetch.h"

#include "bin/ckcheck/fetch/fetch.h"
#include "bin/ckcheck/verbs/common_options.h"

#include "base/banned.h"

static enum exit_code run(const void *config, struct opt_operands operands, struct out *out)
{
	struct fetch_config adjusted = *(const struct fetch_config *)config;

	/* The user has named both the file and its contents, so other contents are outdated. */
	if (adjusted.expected != NULL)
		adjusted.is_repairing = true;
	return fetch_run(&adjusted, operands, out);
}

static struct fetch_config fetch_config = { .check = { .alg = -1, .jobs = 4 } };

static const struct opt fetch_options[] = {
	OPT_TEXT(
		"expect", 0, fetch_config, expected, "DIGEST",
		"download one file with this checksum, or with the one that this URL or file lists",
		.conflicts = "hmac only basename"),
	OPT_TEXT("output", 'o', fetch_config, output, "FILE",
		 "with --expect, the file to create (default: the name in the URL)",
		 .hint = OPT_HINT_FILE, .conflicts = "directory"),
	VERIFYING,
	ONLY(NULL),
	OPT_FLAG("basename", 0, verify_config, is_basename,
		 "ignore the directory part of each name"),
	OPT_FLAG("repair", 0, fetch_config, is_repairing,
		 "replace files that differ or give I/O errors; save the old versions"),
	OPT_FLAG("quiet", 'q', verify_config, is_quiet, "list only repairs and failures"),
	ZERO(verify_config, "end each record with NUL and do not escape names"),
	JSON(verify_config),
	PROGRESS(verify_config),
	OPT_NUMBER("jobs", 'j', verify_config, jobs, "N", 1, LIMIT_JOBS,
		   "number of files to transfer at once (default: 4)"),
	MAX_SIZE(verify_config, "1G if its length is unknown"),
	OPT_TEXT("header-file", 0, fetch_config, header_file, "FILE",
		 "read secret request headers from FILE, one per line", .hint = OPT_HINT_FILE),
	TLS_OPTIONS(verify_config, tls),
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
	.example = "ckcheck fetch -C copy SUMS .    # the source may also be a URL\n",
};
