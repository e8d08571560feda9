/*
 * Transfers per-file metadata between an archive's state file and the lines of the manifest in
 * memory (struct manifest_edit).
 */
#ifndef CKCHECK_ARCHIVE_MANIFEST_STATE_H
#define CKCHECK_ARCHIVE_MANIFEST_STATE_H

#include "bin/ckcheck/lines/manifest_edit.h"
#include "bin/ckcheck/state/state_damage.h"

/*
 * For a manifest that does not exist: return EXIT_NO_INPUT, after logging, if it has a backup copy.
 * A new manifest would record the corrupt files that the lost one could reveal.
 */
enum exit_code manifest_state_check_missing(const struct manifest_edit *edit);

/* Likewise, but refuse if the state has a failure, which a new manifest would end. */
enum exit_code manifest_state_check_no_failure(const struct manifest_edit *edit);

/*
 * Deal with STATE.failed, in which 1.0.0-rc.12 kept the lines of the failed files of a tree that
 * is only scrubbed. If the loaded state shows that the manifest has all these lines, a run that
 * writes removes the file. Otherwise set is_merge_incomplete, and unless the mode is EDIT_NOTHING,
 * log the remedy and return EXIT_NO.
 */
enum exit_code manifest_state_retire_failed(struct manifest_edit *edit);

/*
 * Open the state, before the manifest is parsed. Return EXIT_YES, or log the error and return its
 * exit status, which is EXIT_MALFORMED if the manifest is corrupt. Close `source` in either case.
 */
enum exit_code manifest_state_open(struct manifest_edit *edit, struct state_source *source);

/* Give each loaded line its record. Set is_cache_changed if the state file must be rewritten. */
void manifest_state_load(struct manifest_edit *edit, struct state_source *source);

/*
 * Only give each line its record. With uses_backup, a line that the state lacks gets its record
 * from the backup copy of the state.
 */
void manifest_state_load_records(struct manifest_edit *edit, struct state_source *source,
				 bool uses_backup);

/* Fill `out`, which the caller releases, with the stop and the lines that have failed. */
void manifest_state_collect_damage(const struct manifest_edit *edit, struct state_damage *out);

/* Write the state of the retained lines, for the manifest that `manifest` identifies. */
void manifest_state_write(const struct manifest_edit *edit,
			  const struct manifest_identity *manifest, struct out *out);

#endif
