/*
 * Implements the change limit (the "guard") of `ckcheck update`, which refuses to record changes
 * that look like an accident, such as an unmounted disk or ransomware.
 *
 * The guard stops the update if:
 *
 * - too many files changed or vanished (additions and moves do not count, but `mv a b` counts if
 *   it overwrites a listed file);
 * - more than half of the archive's bytes, by default, were lost from files that vanished or
 *   shrank, not counting the largest single loss; or
 * - a disk seems not to be mounted (lines/mount_points.h).
 *
 * The state file records that the update was stopped, unless the only cause was an unmounted disk.
 * Later updates then also stop, as long as they find any edit or deletion.
 *
 * A file that became empty keeps its old checksum and makes the update fail, but the other changes
 * are recorded.
 *
 * Paths given to --accept are exempt, and --force disables the guard unless every file is missing.
 */
#ifndef CKCHECK_UPDATE_GUARD_H
#define CKCHECK_UPDATE_GUARD_H

#include "bin/ckcheck/update/context.h"

/* Return why `text` is not a valid argument for --max-changes, or NULL if it is valid. */
const char *guard_validate_limit(const char *text);

/* Count a file with new contents, whose entry is about to be rewritten or renamed. */
void guard_add_edit(struct update *u, const struct difference *d);

/* Count a listed file that could not be read. It may still differ, so it prolongs a stop. */
void guard_add_unverified(struct update *u, const struct manifest_edit_line *line);

/*
 * Return whether the edit of a listed file must not be recorded, because the file became empty. If
 * so, count and report it.
 */
bool guard_holds_back(struct update *u, const struct difference *d);

/*
 * Return whether the changes may be recorded. If not, log the reasons and how to proceed, and
 * worsen u->code and set u->result, as for files that were held back. Call this when all files
 * have been classified, and before the entries of missing files are removed. `directories` are the
 * operands that were searched.
 */
bool guard_allows(struct update *u, struct opt_operands directories);

#endif
