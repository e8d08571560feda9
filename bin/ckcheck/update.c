/*
 * Defines the options of `ckcheck update`, which brings a manifest up to date.
 *
 * The work is done in lib/engine/ckcheck/update.
 */
#include "update.h"

#include "engine/ckcheck/update/guard.h"
#include "engine/ckcheck/update/update.h"
#include "common_options.h"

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
	FLAG(update_config, is_deleting, 1, "delete", 0,
	     "remove the entries of missing files; MANIFEST must exist"),
	{ .name = "protect",
	  OPT_BIND(OPT_NUMBER, struct update_config, redundancy),
	  .argument = "PERCENT",
	  .min = 1,
	  .max = 100,
	  .help = "keep this much PAR2 recovery data for the files, such as 5%" },
	RECOVERY_DIR(update_config),
	{ .name = "accept",
	  OPT_BIND(OPT_TEXTS, struct update_config, accepted),
	  .argument = "PATH",
	  .hint = OPT_HINT_FILE,
	  .help = "record a FAILED file, or the changes below a directory (up to 16 times)" },
	{ .name = "accept-from",
	  OPT_BIND(OPT_TEXT, struct update_config, accepted_list),
	  .argument = "FILE",
	  .hint = OPT_HINT_FILE,
	  .help = "accept each file that is listed in FILE" },
	{ .name = "max-changes",
	  OPT_BIND(OPT_TEXT, struct update_config, changes_max),
	  .argument = "LIMIT",
	  .validate = guard_validate_limit,
	  .help = "stop if more files changed or vanished, such as 500 or 10%" },
	FLAG(update_config, is_forced, 1, "force", 0,
	     "do not stop for many changes, emptied directories or emptied files"),
	FLAG(update_config, is_dry_run, 1, "dry-run", 0, "print the verdicts, but write nothing"),
	FLAG(verify_config, is_quiet, 1, "quiet", 'q', "list only failures and missing files"),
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
};
