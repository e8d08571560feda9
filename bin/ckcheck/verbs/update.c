/*
 * Defines the options of `ckcheck update`, which brings a manifest up to date.
 *
 * The work is done in bin/ckcheck/update.
 */
#include "bin/ckcheck/verbs/update.h"

#include "bin/ckcheck/update/guard.h"
#include "bin/ckcheck/update/update.h"
#include "bin/ckcheck/verbs/common_options.h"

#include "base/banned.h"

static enum exit_code run(const void *config, struct opt_operands operands, struct out *out)
{
	return update_run(config, operands, out);
}

static struct update_config update_config = { .check.alg = -1 };

static const struct opt update_options[] = {
	DIGEST(verify_config,
	       "algorithm for a new manifest (default: sha256); otherwise as for check"),
	WALKING,
	OPT_FLAG("delete", 0, update_config, is_deleting,
		 "remove the entries of missing files; MANIFEST must exist"),
	OPT_NUMBER("protect", 0, update_config, redundancy, "PERCENT", 1, 100,
		   "keep this much PAR2 recovery data for the files, such as 5%"),
	RECOVERY_DIR(update_config),
	OPT_TEXTS("accept", 0, update_config, accepted, "PATH",
		  "record a FAILED file, or the changes below a directory", .hint = OPT_HINT_FILE),
	OPT_TEXT("accept-from", 0, update_config, accepted_list, "FILE",
		 "accept each file that is listed in FILE", .hint = OPT_HINT_FILE),
	OPT_TEXT("max-changes", 0, update_config, changes_max, "LIMIT",
		 "stop if more files changed or vanished, such as 500 or 10%",
		 .validate = guard_validate_limit),
	OPT_FLAG("force", 0, update_config, is_forced,
		 "do not stop for many changes, emptied directories or emptied files"),
	OPT_FLAG("dry-run", 0, update_config, is_dry_run, "print the verdicts, but write nothing"),
	OPT_FLAG("quiet", 'q', verify_config, is_quiet, "list only failures and missing files"),
	ZERO(verify_config, "end records with NUL, in the output and in a new manifest"),
	STATE(update_config, SIDECAR_STATE),
	CHDIR_OPTION(verify_config, directory),
	MAC_OPTION(verify_config, hmac,
		   "verify the manifest's HMAC with this key, and write a new one"),
	HASHING(verify_config),
	{ .name = NULL },
};

static const struct opt_group option_groups[] = {
	{ .title = "Input", .first = "algorithm" },
	{ .title = "Changes", .first = "delete" },
	{ .title = "Output", .first = "quiet" },
	{ .title = "Manifest", .first = "state" },
	{ .title = "Reading and reporting", .first = "jobs" },
	{ .title = NULL },
};

const struct opt_verb update_verb = {
	.name = "update",
	.summary = "Update a manifest, reading only new and modified files.",
	.page = "ckcheck-maintain",
	.operands = "MANIFEST [DIRECTORY...]",
	.hint = OPT_HINT_FILE,
	.operands_min = 1,
	.operands_max = SIZE_MAX,
	.options = update_options,
	.groups = option_groups,
	.config = &update_config,
	.run = run,
	.example = "ckcheck update --protect 5 archive.sums photos\n",
};
