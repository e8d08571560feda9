/*
 * Takes back the lines that an archive's manifest has lost because another program has truncated,
 * converted or rewritten it, or has replaced it with an old version.
 *
 * Other programs can only add names. Every update leaves a copy of the manifest in
 * STATE.manifest. If the manifest differs from that copy when it is loaded, the two are merged in
 * memory, and each line gets its `source`:
 *
 * - For a name that the copy has, its lines win, unless the name is excluded and the manifest lacks
 *   it. A line with the same checksum keeps its record in the state, however it is written.
 * - Any other line is foreign. Its checksum may be that of a damaged file (lines/judgement.h).
 *
 * Only an update writes the result. Until then, each run merges again, and a scrub keeps the
 * records of the copy's lines in the state.
 *
 * Nothing is merged in a tree that is only scrubbed, such as a backup, until its first update. Such
 * a tree cannot tell a line that was made from damage from one that follows an edit in its source.
 */
#ifndef CKCHECK_ARCHIVE_MANIFEST_MERGE_H
#define CKCHECK_ARCHIVE_MANIFEST_MERGE_H

#include "bin/ckcheck/lines/manifest_edit.h"
#include "bin/ckcheck/state/state_source.h"

/*
 * Merge the copy into `edit`, whose lines and state have just been loaded from `source`. Return
 * EXIT_YES. If a run that writes would lose records because the copy cannot be read or lacks
 * the line of a failure, log that and return an exit status. Call this only in a maintained archive
 * or for an update.
 */
enum exit_code manifest_merge(struct manifest_edit *edit, const struct verify_config *config,
			      struct state_source *source);

#endif
