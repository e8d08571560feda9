/*
 * Finds and loads the version of an archive's manifest that the last update left, for
 * manifest_merge.c. That is the newer of these files:
 *
 * - STATE.manifest;
 * - the backup copy in the recovery directory, which is the newer one if the manifest was replaced
 *   with an old version together with its state.
 *
 * Earlier releases kept no STATE.manifest. Until an update has written one, the backup copy or else
 * MANIFEST.previous stands in for it. Those may be outdated, so a line of theirs counts only if the
 * state has its record.
 */
#ifndef CKCHECK_ARCHIVE_MANIFEST_COPY_H
#define CKCHECK_ARCHIVE_MANIFEST_COPY_H

#include "bin/ckcheck/lines/manifest_edit.h"
#include "bin/ckcheck/state/state_source.h"

struct manifest_copy {
	struct manifest_edit lines; /* with their records; the text is in the manifest's arena */
	bool needs_record; /* the copy may be outdated, so ignore its lines without records */
};

/*
 * Load the copy of the manifest `edit`, and set has_current_copy and is_merge_incomplete there. The
 * result has no lines if there is no usable copy that differs. Errors are handled as by
 * manifest_merge. Call manifest_copy_release in either case.
 */
enum exit_code manifest_copy_load(struct manifest_copy *copy, struct manifest_edit *edit,
				  const struct verify_config *config, struct state_source *source);
void manifest_copy_release(struct manifest_copy *copy);

/*
 * Return whether the manifest is only the start of STATE.manifest, and is empty or ends within a
 * line, as after a write to a full disk. Nobody does that on purpose, and what is left of that line
 * may name another file, so the copy must be read instead.
 */
bool manifest_copy_is_cut_off(const struct manifest_edit *edit, const struct state_source *source);

/* Return whether STATE.manifest can be read, and differs from the manifest. */
bool manifest_copy_differs(const struct manifest_edit *edit);

/* For a malformed manifest, log how to restore it from STATE.manifest, if that differs from it. */
void manifest_copy_hint(const struct manifest_edit *edit);

#endif
