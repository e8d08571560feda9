/*
 * Decides, for `ckcheck update`, whether a file that differs from the manifest is new, moved,
 * edited or corrupt, and records the result in the manifest in memory.
 */
#ifndef ENGINE_CKCHECK_UPDATE_CLASSIFY_H
#define ENGINE_CKCHECK_UPDATE_CLASSIFY_H

#include "engine/ckcheck/update/context.h"

/* Add an entry for an unlisted file. `from` is its previous name, or NULL. */
void classify_add_file(struct update *u, const struct difference *d, const char *from);

/* Remove the entry of a missing file that has been found. Return its name, or NULL if it stays. */
const char *classify_claim_entry(struct update *u, size_t index);

/*
 * If the metadata of an unlisted file that cannot be read shows that it was only renamed, list it
 * with its old checksums. Otherwise --delete would discard them, and its recovery data too.
 */
void classify_unreadable_file(struct update *u, const struct update_job *job);

/*
 * Return the entry that may know an unlisted file by another name, or NULL if the file is new. The
 * result is valid until the next call.
 */
const struct origin *classify_find_unlisted(struct update *u, const struct difference *d);

/*
 * Classify the listed files that show no sign of a rename. The other differences wait until the
 * directories have been walked, because the previous file may turn up there under a new name.
 * Edits are reported but not yet recorded, so that no checkpoint contains them.
 */
void classify_rewritten_files(struct update *u);

/*
 * Classify all queued differences, and record the edits in memory. Call this after the last
 * checkpoint.
 */
void classify_remaining_files(struct update *u);

/* Queue a copy of a difference, to be classified when more files have been read. */
void classify_later(struct update *u, struct difference d);

#endif
