/*
 * Follows another program that has changed the algorithm of an archive's manifest.
 *
 * That program's checksums may be those of damaged files, so the merge keeps the old lines
 * (archive/manifest_merge.h). An update reads each such file with both algorithms, and gives it the
 * new one only if it is intact or edited.
 */
#ifndef CKCHECK_UPDATE_CONVERT_H
#define CKCHECK_UPDATE_CONVERT_H

#include "bin/ckcheck/lines/difference.h"
#include "bin/ckcheck/lines/manifest_edit.h"

/* Return whether the manifest had an algorithm for the line's file that its entry lacks. */
bool convert_is_wanted(const struct manifest_edit *edit, const struct manifest_edit_line *line);

/* Learn from an intact file which algorithm an ambiguous line of the manifest has. */
void convert_note_algs(struct manifest_edit *edit, const struct difference *d);

/* Return the algorithms for new files, as a bit set: all those that the manifest uses. */
uint32_t convert_manifest_algs(const struct manifest_edit *edit);

/*
 * If that is wanted and all lines of a file are good, replace them with lines of the manifest's
 * algorithms. `d` has the digests by edit->extra_algs. Invalidates pointers to lines.
 */
void convert_entry(struct manifest_edit *edit, const struct difference *d);

#endif
