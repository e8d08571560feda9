/*
 * Maintains the recovery data at the end of `ckcheck update --protect`: repairs the corrupt files
 * that the update has found, brings the PAR2 sets up to date, and refreshes the backup copies of
 * the manifest and the state file.
 */
#ifndef CKCHECK_UPDATE_PROTECT_H
#define CKCHECK_UPDATE_PROTECT_H

#include "bin/ckcheck/update/context.h"

/*
 * With --protect, queue a file that failed verification, because it may yet be repaired, and return
 * true. Otherwise return false, and the caller reports the file.
 */
bool update_protect_defer(struct update *u, const char *path, enum change_kind kind);

/*
 * Finish an update; call this once, at its end. `is_recorded` says whether the manifest has been
 * saved. If not, only report the queued files. Without --protect, warn if the update has left
 * existing sets stale. Failures are logged, and worsen u->code.
 */
void update_protect(struct update *u, bool is_recorded);

#endif
