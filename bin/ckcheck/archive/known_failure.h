/*
 * Keeps a FAILED file from becoming good when another program changes the manifest of a maintained
 * archive, or of a tree that gets its first update.
 *
 * The invariant: while the state has a failure whose file has been neither replaced nor given
 * another mtime, every run either has that file's good checksum or refuses to write.
 *
 * The record in the state is therefore what keeps a failure, because it identifies the file. It
 * has no checksum, so the copies of the manifest supply that (manifest_merge.h). Whatever happens
 * to a copy can stop a run, but cannot end a failure, as long as the manifest or the copy still
 * names the file. A record has no name, so a file that neither lists counts as deleted.
 */
#ifndef CKCHECK_ARCHIVE_KNOWN_FAILURE_H
#define CKCHECK_ARCHIVE_KNOWN_FAILURE_H

#include "bin/ckcheck/lines/manifest_edit.h"
#include "bin/ckcheck/scan/walk.h"
#include "bin/ckcheck/state/state_source.h"

/*
 * Return whether the file of a line that has failed is still at its name, with the same mtime. Also
 * return true if an error hides the answer.
 */
bool known_failure_is_present(const struct manifest_edit_line *line, const struct subtree *tree);

/*
 * Enforce the invariant on `edit`, into which the lines of `copy` have been merged. If either lists
 * a file whose failure has found no line, set has_lost_failure and is_merge_incomplete, and in a
 * mode that writes, log that and return EXIT_NO. Call this in the directory of the listed files.
 */
enum exit_code known_failure_check(struct manifest_edit *edit, const struct manifest_edit *copy,
				   struct state_source *source, const struct walk_limits *limits);

#endif
