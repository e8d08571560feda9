/*
 * Summarizes the health of an archive for `ckcheck status`, from its state file and its PAR2
 * recovery sets, and lists the problems that need the user's attention. The contents of the
 * protected files are not read, so the result shows what earlier runs of update and scrub have
 * found.
 */
#ifndef CKCHECK_STATUS_ARCHIVE_STATUS_H
#define CKCHECK_STATUS_ARCHIVE_STATUS_H

#include <stddef.h>
#include <stdint.h>

#include "cli/nagios.h"
#include "bin/ckcheck/recovery/recovery.h"

enum {
	STATUS_RECENT_DAYS = 30,
	STATUS_PROBLEMS_MAX = 24,
	STATUS_PROBLEM_BYTES = 80
};

struct status_problem {
	char text[STATUS_PROBLEM_BYTES]; /* such as "2 corrupt files" */
	const char *hint; /* static */
	enum nagios level;
};

struct archive_status {
	const struct manifest_edit *lines; /* borrowed */
	uint64_t files, bytes;
	uint64_t conditions[CONDITION_COUNT]; /* numbers of files */
	uint64_t never_verified_files;
	uint64_t oldest_verified_s; /* 0 if any file has never been verified */
	double recent_ratio; /* share of the bytes that were verified in STATUS_RECENT_DAYS */
	struct recovery_summary recovery; /* damaged_sets includes those that scrub has found */
	enum nagios level; /* of the worst problem */
	uint64_t removed_files; /* missing files that had failed */
	struct status_problem problems[STATUS_PROBLEMS_MAX]; /* the worst come first */
	size_t problem_count;
};

struct archive_status_input {
	const struct manifest_edit *lines;
	const struct recovery *recovery; /* NULL: use the summary in the state file */
	uint64_t now_s; /* wall time */
	uint64_t max_age_s; /* update and scrub are overdue if they have not finished within this */
	bool is_busy; /* an update or scrub was running while the archive was loaded */
	bool lacks_disk; /* the result of archive_status_survey, if the tree is known */
};

/*
 * Examine the listed files in edit->tree, and forget the verifications of those that were replaced.
 * Return true if missing files have no witness (state/witness.h), or if most verified files are
 * absent, inaccessible or replaced.
 */
bool archive_status_survey(struct manifest_edit *edit);

/*
 * Summarize an archive. Names must be relative to the working directory, because a file without a
 * stamp is looked up for its size.
 */
void archive_status_collect(struct archive_status *s, const struct archive_status_input *in);

/*
 * Return the worst condition among the lines of the file whose first line has this index. Return
 * CONDITION_COUNT if that line is a comment, or not the first of its file.
 */
enum file_condition archive_status_condition(const struct manifest_edit *edit, size_t index);

/* Return whether this is the first line of a file that has failed, and is now missing. */
bool archive_status_is_removed(const struct manifest_edit *edit, size_t index);

#endif
