/*
 * Handles listed files that exist below a walked directory, but that the walk has not reached under
 * their listed names. Such a file counts as missing if:
 *
 * - the walk has found it under another name that is not a hard link, as happens when a renamed
 *   directory leaves a link behind that -L follows, or when only the case of a name changes on a
 *   file system that ignores case; the update then records a move; or
 * - --exclude matches it and --delete is set, unless it has failed and --force is not set.
 */
#ifndef ENGINE_CKCHECK_UPDATE_UNREACHED_H
#define ENGINE_CKCHECK_UPDATE_UNREACHED_H

#include "engine/ckcheck/update/context.h"

/* Mark those files as LINE_MISSING. Call this after the walk, and before they are read. */
void unreached_resolve(struct update *u, struct opt_operands directories);

#endif
