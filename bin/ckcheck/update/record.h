/*
 * Passes the files that `ckcheck update` has read to the core (lines/judgement.h), and records and
 * reports its verdicts in the manifest in memory.
 */
#ifndef CKCHECK_UPDATE_RECORD_H
#define CKCHECK_UPDATE_RECORD_H

#include "bin/ckcheck/update/context.h"

/* Queue a listed file that does not match its line. */
void record_difference(struct update *u, const struct difference *d);

/* Note the stamp of a listed file that could not be read. It may be the file of another entry. */
void record_unread(struct update *u, const struct update_job *job);

/* Queue an intact file whose entry another program has given other algorithms (convert.h). */
void record_conversion(struct update *u, const struct difference *d);

/*
 * Judge the queued files that show no sign of a rename, after all listed files have been read.
 * Edits are reported but not yet recorded, so that no checkpoint contains them.
 */
void record_files_in_place(struct update *u);

/* After that, record or queue a file that is unlisted, or has d->matches_line. */
void record_unlisted(struct update *u, const struct difference *d);

/*
 * If the metadata of an unlisted file that cannot be read shows that it was only renamed, list it
 * with its old checksums. Otherwise --delete would discard them, and its recovery data too.
 */
void record_unreadable(struct update *u, const struct update_job *job);

/* Judge all other queued files, and record the edits. Call this after the last checkpoint. */
void record_remaining_files(struct update *u);

#endif
