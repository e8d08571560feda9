/*
 * Decides whether a file is the one that an entry of an archive's manifest has recorded, whatever
 * its name is now, and finds entries by the inode of their files.
 *
 * An inode number alone proves nothing, because that of a deleted file is reused at once. It
 * identifies a file together with an equal birth time. An equal size and mtime are accepted
 * instead, because some file systems have no birth times, and overlayfs changes them in a rename.
 */
#ifndef ENGINE_CKCHECK_LINES_LINE_IDENTITY_H
#define ENGINE_CKCHECK_LINES_LINE_IDENTITY_H

#include "engine/ckcheck/lines/manifest_edit.h"

enum line_identity {
	IDENTITY_OTHER,
	IDENTITY_UNKNOWN, /* the file was edited, or its inode reused; no birth time tells which */
	IDENTITY_SAME
};

/* Compare the file at `path`, whose stamp is `now`, with the recorded stamp `then`. */
enum line_identity line_identity_compare(const struct subtree *tree, const char *path,
					 const struct stamp *now, const struct stamp *then);

/*
 * Return the first line of the next entry that has this inode and a checksum other than `digest`,
 * or NULL if there are no more. `previous` is the last result, or NULL to begin. The first call
 * builds the index, so an inode that is recorded later is not found.
 */
struct manifest_edit_line *line_identity_next(struct manifest_edit *edit, uint64_t inode,
					      struct span digest,
					      const struct manifest_edit_line *previous);

/* Return whether the file at the line's name may be that of an entry with another checksum. */
bool line_identity_has_other_entry(struct manifest_edit *edit,
				   const struct manifest_edit_line *line, const struct stamp *now);

#endif
