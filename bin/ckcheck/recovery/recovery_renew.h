/*
 * Brings the PAR2 sets in an archive's recovery directory up to date with the manifest, by writing
 * new sets and removing obsolete ones. This is called a renewal.
 *
 * A new set is encoded only from data that matches the manifest. An old set is removed only after
 * the files that it still protects are in durable newer sets, so the process may be killed at any
 * point.
 */
#ifndef CKCHECK_RECOVERY_RECOVERY_RENEW_H
#define CKCHECK_RECOVERY_RECOVERY_RENEW_H

#include <stddef.h>
#include <stdint.h>

#include "base/exit.h"
#include "cli/progress.h"
#include "bin/ckcheck/recovery/recovery.h"

/*
 * Called with files that turned out not to match the manifest while a set was being written. Their
 * conditions have just been set to CONDITION_CORRUPT, CONDITION_DOUBTFUL or CONDITION_UNREADABLE.
 * The callback reports them, and sets the condition of each file that it repairs to
 * CONDITION_GOOD. The other files are left out of the new set, and keep their old sets.
 */
typedef void recovery_damage_fn(void *context, struct recovery *r,
				struct manifest_edit_line *const *lines, size_t count);

struct recovery_renew_options {
	/*
	 * In percent. With 0, only the sets with is_damaged are rewritten, each with its own
	 * redundancy, and unprotected files stay unprotected.
	 */
	uint32_t redundancy;
	uint64_t jobs; /* number of threads; 0: one per processor */
	enum progress_mode progress;
	bool is_dry_run; /* only count the sets, files and bytes that would be written */
	recovery_damage_fn *on_damage; /* may be NULL */
	void *context;
};

struct recovery_renew_result {
	uint64_t sets_written;
	uint64_t files, bytes; /* the members of the new sets, and their total size */
	uint64_t damaged_files; /* files that were found damaged and were not repaired */
};

/*
 * Write new sets for the files that have no complete and current set, remove the sets that are no
 * longer needed, and update index.tsv. The directory must exist, and the names in the manifest must
 * be relative to the working directory. Only files with CONDITION_GOOD are encoded, so repair the
 * known corrupt files first. A file that is found to be edited or missing gets that condition and
 * is left out, which is not an error. The caller saves the changed conditions.
 *
 * Afterwards `r` describes the new sets too, and the deleted sets have is_removed. Return EXIT_YES,
 * EXIT_NO if result_out->damaged_files is not 0, or the exit status of an error that has been
 * logged. A directory that belongs to another manifest is an error. *result_out is always set.
 */
enum exit_code recovery_renew(struct recovery *r, const struct recovery_renew_options *options,
			      struct recovery_renew_result *result_out);

#endif
