/*
 * Stops an update whose changes look like an accident, such as an unmounted disk or ransomware.
 *
 * The guard stops the update if:
 *
 * - too many files changed or vanished (additions and moves do not count);
 * - files that vanished or shrank lost most of the bytes, not counting the largest loss; or
 * - a disk seems not to be mounted (manifest/mount_points.h).
 *
 * The state remembers a stop, unless its only cause was an absent mount. Later updates then stop as
 * long as any edit or deletion remains.
 *
 * A file that became empty keeps its old checksum and fails the update, but the other changes are
 * recorded.
 *
 * Paths given to --accept are exempt, and --force disables the guard unless every file is missing.
 */
#ifndef ENGINE_CKCHECK_UPDATE_GUARD_H
#define ENGINE_CKCHECK_UPDATE_GUARD_H

#include "engine/ckcheck/update/context.h"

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
