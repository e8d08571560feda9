/*
 * Detects that a file of an archive has been replaced by another file of the same name, by
 * recording its birth (creation) time, or its ctime if the file system has no birth times.
 *
 * A past verification of the file counts only while that time is unchanged. A copy of the file, or
 * the same name on a swapped disk, is therefore treated as unverified, and ckcheck does not need to
 * identify disks.
 */
#ifndef CKCHECK_LINES_LINE_BIRTH_H
#define CKCHECK_LINES_LINE_BIRTH_H

#include "bin/ckcheck/lines/manifest_edit.h"

/*
 * Record the birth of the file that now has the line's name. If it differs, forget the
 * verification, update is_replaced, and return true; the caller then sets is_cache_changed. Threads
 * may call this for different lines.
 */
bool line_birth_observe(struct manifest_edit_line *line, const struct subtree_file *file);

/*
 * Examine the file whose first line has this index, and call line_birth_observe for all its lines.
 * After an error of subtree_cursor_examine, return it and leave the lines unchanged.
 */
int line_birth_examine(struct manifest_edit *edit, struct subtree_cursor *cursor, size_t index,
		       struct subtree_file *file);

/* Like line_birth_examine, for a single file that is about to be verified. Ignore errors. */
void line_birth_refresh(struct manifest_edit *edit, size_t index);

/* Record the births of the files that this run has added, if they still have their stamps. */
void line_birth_record_added(struct manifest_edit *edit);

/* Return is_replaced, but false for a line that this run has added, such as for a moved file. */
bool line_birth_is_replaced(const struct manifest_edit *edit, size_t index);

/* Return whether the line's file exists now, and has not been replaced since the last update. */
bool line_birth_is_original(const struct manifest_edit_line *line, struct subtree_cursor *cursor);

/* Return the hash of a file's birth time, or 0 if it has none. */
uint32_t line_birth_of(const struct subtree_file *file);

#endif
