/*
 * Records the result of verifying a file of an archive in the file's in-memory manifest line. The
 * line gets a condition (such as good, edited, corrupt or missing) and a stamp (size, timestamps
 * and inode), which are saved in the state file.
 *
 * If a file does not match its checksum and was not edited, its stamp is marked as failed. This
 * keeps `ckcheck update` from accepting the damaged contents as an edit after the file is touched
 * or copied.
 */
#ifndef CKCHECK_LINES_LINE_VERDICT_H
#define CKCHECK_LINES_LINE_VERDICT_H

#include "core/archive/change.h"
#include "bin/ckcheck/lines/judgement.h"
#include "bin/ckcheck/scan/failure_sample.h"

/*
 * Record the result of a job from manifest_edit_prepare_job, whose verdict must not be
 * HASH_UNKNOWN. `before` is the file's stamp from before the read, as racy_stamp returns it.
 * Return what was found: a file that changed during the read is CONDITION_EDITED if it counts as
 * edited, and otherwise CONDITION_UNREADABLE. A failed lookup is recorded in the job.
 *
 * If the verdict depends on other files, and `later` is not NULL, the file is added there, and the
 * result is CONDITION_EDITED until line_verdict_settle.
 */
enum file_condition line_verdict_record(struct manifest_edit *edit, struct manifest_edit_line *line,
					struct hash_job *job, const struct stamp *before,
					struct judgement *later);

/*
 * Like manifest_edit_set_verified, for a file that may have taken the name of another one. That
 * file may only have been set aside, so outside an update the line keeps its inode. A disputed
 * line keeps its failure.
 */
void line_verdict_set_restored(struct manifest_edit *edit, struct manifest_edit_line *line,
			       struct stamp stamp);

/* Turn a job into HASH_MISSING or HASH_UNREADABLE, because a later lookup returned `error`. */
void line_verdict_fail_job(struct hash_job *job, int error);

/*
 * Judge the files that line_verdict_record has left to `j`, and record their conditions. With
 * is_partial, do not examine the other files. Return whether any file seems to have been renamed.
 */
bool line_verdict_settle(struct judgement *j, bool is_partial);

/*
 * Record that the user has asked for the line's file to be restored. That is a report of damage, so
 * the file fails if it is missing, or has another size or mtime.
 */
void line_verdict_set_wanted(struct manifest_edit *edit, struct manifest_edit_line *line,
			     struct subtree_cursor *cursor);

/* Fail the entry whose first line has this index, because its file no longer has its name. */
void line_verdict_fail_displaced(struct manifest_edit *edit, size_t index);

/* Give a line the failure of a file that the core has found damaged; see archive_failed_stamp. */
void line_verdict_set_damaged(struct judgement *j, struct manifest_edit_line *line,
			      const struct archive_observation *file, bool has_walked);

/* Record that the line's file, whose stamp is `now`, differs and was not edited. */
void line_verdict_set_failed(struct manifest_edit *edit, struct manifest_edit_line *line,
			     const struct stamp *now, enum change_kind kind);

/* Record that `job` could not read the line's file. */
void line_verdict_set_unreadable(struct manifest_edit *edit, struct manifest_edit_line *line,
				 const struct hash_job *job);

/* Record that the line's file is missing. */
void line_verdict_set_missing(struct manifest_edit *edit, struct manifest_edit_line *line);

/* Return whether a condition is corrupt, doubtful or unreadable. */
bool line_verdict_is_failure(enum file_condition condition);

/* Return the line with the worst condition among those of the same file. */
struct manifest_edit_line *line_verdict_worst(const struct manifest_edit *edit,
					      const struct manifest_edit_line *line);

/* Return whether the line's file has failed since it last matched, even if it is now missing. */
bool line_verdict_has_failed(const struct manifest_edit *edit,
			     const struct manifest_edit_line *line);

/* Log such files that are missing, with the following remedy. */
void line_verdict_log_removed(const struct manifest_edit *edit, const struct failure_sample *files);

/* Only an update recognizes a renamed file, and a restore would overwrite it. */
#define LINE_VERDICT_RENAMED_HINT \
	"if files were renamed or renumbered, first run the usual update command and follow " \
	"its hints"

/* For the missing files of a tree that is only scrubbed. */
#define LINE_VERDICT_COPY_HINT \
	"copy the files again, or run the scrub with --restore PATH and --from DIR"

#define LINE_VERDICT_REMOVED_HINT \
	"restore each file at once, with scrub --restore PATH or from a backup, because edits " \
	"to other files use up its recovery data; to give a file up, run the update once with " \
	"--delete --accept PATH, or --accept-from FILE for many"

#endif
