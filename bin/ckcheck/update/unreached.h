/*
 * Handles, for `ckcheck update`, files that are in the manifest and still exist, but that the
 * directory walk did not visit under their listed names. Such a file is treated as missing in two
 * cases:
 *
 * - The walk found the same file under another name that is not a hard link. The update then
 *   records a move. This happens if a renamed directory leaves behind a symbolic link that -L
 *   follows, or if only the case of a name changes on a case-insensitive file system.
 * - The file matches --exclude, and --delete is given. If the file has failed verification, --force
 *   is needed too.
 */
#ifndef CKCHECK_UPDATE_UNREACHED_H
#define CKCHECK_UPDATE_UNREACHED_H

#include "bin/ckcheck/update/context.h"

/* Mark those files as LINE_MISSING. Call this after the walk, and before they are read. */
void unreached_resolve(struct update *u, struct opt_operands directories);

#endif
