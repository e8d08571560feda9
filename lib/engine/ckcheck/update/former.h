/*
 * Lets `ckcheck update` recover checksums that the manifest has lost because it was truncated,
 * merged badly, or replaced with an old version. Without those checksums, a corrupt file would be
 * recorded as new or edited.
 *
 * The checksums are taken from a "former" manifest, which is one of these files:
 *
 * - the backup copy in the recovery directory, if it is a different version of the manifest;
 * - MANIFEST.previous, if there is no backup copy and another program has changed the manifest.
 *
 * The invariant is that a change by another program stays known until an update has taken back the
 * lost lines of the whole tree. The state always identifies the manifest as it was last seen, which
 * reveals rot, so the change is recorded separately, in history.may_lack_lines. Only an update that
 * finishes clears that flag. It may also replace the former manifest, so it must take back the
 * lines outside its directories too.
 */
#ifndef ENGINE_CKCHECK_UPDATE_FORMER_H
#define ENGINE_CKCHECK_UPDATE_FORMER_H

#include "engine/ckcheck/update/context.h"

/* Load u->former if it is needed. An error is logged, and does not stop the update. */
void former_load(struct update *u);
void former_release(struct update *u);

/*
 * Add to u->unlisted the files outside the walked directories whose lines have been lost. Return
 * false, after logging, if such a file is outside the tree, where the update may not read it.
 */
bool former_queue_unwalked(struct update *u, struct opt_operands directories);

/* Return the former manifest's name for a file that the current walk has found, or else `path`. */
const char *former_spelling(struct update *u, const char *path);

/*
 * Append the former lines of an unlisted file as LINE_PENDING, and return whether there were any.
 * `name` must not start with "./".
 */
bool former_relist(struct update *u, struct span name);

/*
 * Keep a corrupt file from passing for an edit because the manifest was replaced with an old
 * version. Such a file is newer than its line, and has the mtime but not the checksum of its line
 * in the former manifest. Give its line that former checksum and stamp (recorded metadata).
 */
void former_replace_stale(struct update *u, const struct difference *d);

#endif
