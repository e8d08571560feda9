/*
 * Keeps a FAILED file from becoming good when another program changes the manifest.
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

/* What is now at the name of a file that has failed. */
enum known_failure_file : uint8_t {
	KNOWN_FAILURE_SAME, /* that file with the same mtime, unless an error hides it */
	KNOWN_FAILURE_CHANGED, /* it has been replaced, or has another mtime */
	KNOWN_FAILURE_MISSING
};

/* Return whether a line has a failure that must outlast a change of the manifest. */
bool known_failure_is_lasting(const struct manifest_edit_line *line);

/* Examine the file of a line that has failed. */
enum known_failure_file known_failure_examine(const struct manifest_edit_line *line,
					      const struct subtree *tree);

/*
 * Read the file of an entry in `lines`, given by its first line, and return whether it has all the
 * entry's checksums. This tries the same algorithms as a scrub of `edit`, and stays beneath the
 * working directory.
 */
bool known_failure_file_matches(const struct manifest_edit *edit, const struct manifest_edit *lines,
				const struct manifest_edit_line *line);

/*
 * Enforce the invariant on `edit`, into which the lines of `copy` have been merged. If either lists
 * a file whose failure has found no line, set has_lost_failure and is_merge_incomplete, and in a
 * mode that writes, log that and return EXIT_NO. Call this in the directory of the listed files.
 */
enum exit_code known_failure_check(struct manifest_edit *edit, const struct manifest_edit *copy,
				   struct state_source *source, const struct walk_limits *limits);

#endif
