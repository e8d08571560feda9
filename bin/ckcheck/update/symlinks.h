/*
 * Keeps the manifest's entries for symbolic links up to date. Every run reads all listed links.
 *
 * A link cannot be modified in place, so a link with a different target counts as edited rather
 * than corrupt. The exception is a scrub of a copy of the tree, where no update has ever run:
 * there, such a link is reported as possibly damaged.
 */
#ifndef CKCHECK_UPDATE_SYMLINKS_H
#define CKCHECK_UPDATE_SYMLINKS_H

#include "bin/ckcheck/scan/walk.h"
#include "bin/ckcheck/update/context.h"

/*
 * Read a listed link into `found`, and record and return its condition: CONDITION_GOOD,
 * CONDITION_EDITED, CONDITION_DOUBTFUL in a copy, CONDITION_MISSING, or CONDITION_UNREADABLE after
 * logging the error.
 */
enum file_condition symlinks_examine(struct manifest_edit *edit, struct manifest_edit_line *line,
				     struct subtree_symlink *found);

/* Prepare for the walk. */
void symlinks_index(struct update *u);

/* Note a link that the walk has found. The context is the update. */
walk_fn symlinks_on_found;

/*
 * Record the changed, moved and new links, and mark the missing ones as LINE_MISSING. Call this
 * after the last checkpoint, so that nothing is saved before the guard has seen it.
 */
void symlinks_update(struct update *u);

#endif
