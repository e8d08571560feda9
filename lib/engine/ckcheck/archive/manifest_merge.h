/*
 * Takes back the lines that an archive's manifest has lost because another program has truncated,
 * converted or rewritten it, or has replaced it with an old version.
 *
 * The invariant is that another program can add to the manifest, but cannot make ckcheck forget a
 * file. Every update leaves a copy of the manifest in STATE.manifest. If the manifest differs from
 * that copy when it is loaded, the two are merged in memory:
 *
 * - A name that only the copy lists comes back, unless it is excluded.
 * - If both have the same checksum, the line keeps its record in the state, however it is written.
 * - If their checksums differ, the copy wins if its file has failed, is missing, or still has the
 *   recorded mtime. That includes a change of the algorithm, until an update has read the file and
 *   found that it matches the old checksum.
 * - Another program cannot record a rename, because it does not know the old checksum. If the
 *   metadata shows that the file of a new or changed line belongs to another entry of the copy, the
 *   line is "disputed", and the copy wins for both names. An update then judges the rename itself.
 *   The other verbs dispute a line only if it may hide damage.
 *
 * Only an update writes the result. Until then, each run merges again, and a scrub keeps the
 * records of the copy's lines in the state. An update drops a returned line if the line has not
 * failed, and the update has searched for its file in vain (update/missing.h).
 */
#ifndef ENGINE_CKCHECK_ARCHIVE_MANIFEST_MERGE_H
#define ENGINE_CKCHECK_ARCHIVE_MANIFEST_MERGE_H

#include "engine/ckcheck/lines/manifest_edit.h"
#include "engine/ckcheck/state/state_source.h"

/*
 * Merge the copy into `edit`, whose lines and state have just been loaded from `source`. Return
 * EXIT_YES. If a run that writes would lose records because the copy cannot be read, log that and
 * return an exit status.
 *
 * In EDIT_MANIFEST, the disputed lines of names that the copy lacks remain, so that the tree covers
 * their files. The caller must remove them, and read those files as unlisted ones.
 */
enum exit_code manifest_merge(struct manifest_edit *edit, const struct verify_config *config,
			      struct state_source *source);

#endif
