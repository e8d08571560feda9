/*
 * Defines the options of `ckcheck diff`, which compares two manifests or two directories.
 *
 * The work is in bin/ckcheck/compare/manifest_diff.c.
 */
#include "bin/ckcheck/verbs/diff.h"

#include <string.h>

#include "base/shell_quote.h"
#include "net/http/download.h"
#include "os/log.h"
#include "bin/ckcheck/check/discover.h"
#include "bin/ckcheck/compare/manifest_diff.h"
#include "bin/ckcheck/verbs/common_options.h"
#include "bin/ckcheck/verbs/inputs.h"

#include "base/banned.h"

/* Log why a directory cannot be compared with an operand that is not one. */
static enum exit_code refuse_mixed(const char *directory, const char *other)
{
	const bool is_file = strcmp(other, "-") != 0 && !download_is_url(other);
	struct stat st;
	const int r = is_file ? subtree_stat(&subtree_anywhere, other, &st) : 0;

	if (r < 0) {
		subtree_log_error(other, r);
		return exit_from_errno(r);
	}
	log_error_hint("diff compares two directories or two manifests, not one of each",
		       "if the listed names are relative to the directory: ckcheck audit -C %s %s",
		       HINT_PATH(directory), is_file ? HINT_PATH(other) : "MANIFEST");
	return EXIT_USAGE;
}

/*
 * Refuse to compare a directory with itself. A backup that is only a link to its original would
 * otherwise pass.
 */
static enum exit_code check_distinct(const char *old, const char *new)
{
	const char *const paths[] = { old, new };
	struct stat st[2];

	for (size_t i = 0; i < 2; i++) {
		const int r = subtree_stat(&subtree_anywhere, paths[i], &st[i]);

		if (r < 0) {
			subtree_log_error(paths[i], r);
			return exit_from_errno(r);
		}
	}
	if (st[0].st_dev != st[1].st_dev || st[0].st_ino != st[1].st_ino)
		return EXIT_YES;
	log_error("%s and %s are the same directory", old, new);
	return EXIT_USAGE;
}

/* Log an error, and return true, if both operands are files other than manifests. */
static bool refuse_data_files(const struct verify_config *config, const char *old, const char *new)
{
	struct err why;

	if (config->hmac != NULL || !discover_is_unparsable(config, new, &why) ||
	    !discover_is_unparsable(config, old, &why))
		return false;
	(void)err_hint(&why, 0, "to compare two files: cmp %s %s", HINT_PATH(old), HINT_PATH(new));
	log_error_cause(&why, "not a manifest: %s", old);
	return true;
}

/* Compare two directories or two manifests, after checking that the options suit them. */
static enum exit_code diff_run(const void *arg, struct opt_operands operands, struct out *out)
{
	const struct verify_config *config = arg;
	const char *old = operands.items[0], *new = operands.items[1];
	const bool is_directory = inputs_is_directory(old);

	if (is_directory != inputs_is_directory(new))
		return is_directory ? refuse_mixed(old, new) : refuse_mixed(new, old);
	if (is_directory && config->hmac != NULL) {
		log_error("--hmac requires manifests, not directories");
		return EXIT_USAGE;
	}
	if (is_directory) {
		const enum exit_code code = check_distinct(old, new);

		return code != EXIT_YES ? code : manifest_diff_directories(config, operands, out);
	}
	if (config->limits.excluded.count > 0 || config->limits.stays_on_device) {
		log_error("--exclude and --one-file-system require directories, not manifests");
		return EXIT_USAGE;
	}
	if (!inputs_check(operands, NULL))
		return EXIT_USAGE;
	if (refuse_data_files(config, old, new))
		return EXIT_MALFORMED;
	return manifest_diff(config, operands, out);
}

static struct verify_config diff_config = { .alg = -1, .progress = PROGRESS_OFF };

static const struct opt diff_options[] = {
	WALK_LIMITS(verify_config, limits),
	STATUS(verify_config),
	ZERO(verify_config, "end each record with NUL and do not escape names"),
	MAC_OPTION(verify_config, hmac, "require both manifests to have a valid HMAC for this key"),
	JSON(verify_config),
	{ .name = NULL },
};

const struct opt_verb diff_verb = {
	.name = "diff",
	.summary = "Compare two directories by content, or two manifests.",
	.operands = "OLD NEW",
	.hint = OPT_HINT_FILE,
	.operands_min = 2,
	.operands_max = 2,
	.options = diff_options,
	.config = &diff_config,
	.run = diff_run,
	.example = "ckcheck diff photos copy/photos\n",
};
