/*
 * Options and rules that `ckcheck repair` applies to both PAR2 sets and RAID parity sets: which
 * directory a set's file names are relative to, when a file counts as edited rather than damaged,
 * and how results are printed.
 */
#ifndef CKCHECK_REPAIR_REPAIR_RULES_H
#define CKCHECK_REPAIR_REPAIR_RULES_H

#include <stddef.h>
#include <stdint.h>
#include <sys/stat.h>

#include "os/out.h"

/* The result of verifying one file of a set. The last two states are I/O errors. */
enum file_state {
	FILE_INTACT,
	FILE_DAMAGED,
	FILE_MISSING,
	FILE_READ_ERROR, /* parts of the file cannot be read */
	FILE_UNREADABLE /* the file cannot be read at all, so it is not repaired */
};

struct repair_config {
	const char *directory; /* base directory; NULL: the directory of each set */
	int is_purging; /* remove the damaged originals if the repair succeeds */
	int is_dry_run;
	int overwrites_newer; /* also repair files that may have been edited; see repair_is_newer */
	int is_quiet;
	int is_json;
	uint64_t jobs; /* number of threads; 0: one per processor */
	int progress; /* enum progress_mode */
};

/* What a repair does with one file of a set. */
enum repair_plan {
	REPAIR_RESTORE, /* if it is damaged or missing */
	REPAIR_KEEP_NEWER, /* it differs from the set, but may have been edited */
	REPAIR_IGNORE /* the user named other files */
};

/*
 * Return the directory to which the names in the set at `path` are relative: `directory`, from -C,
 * or if that is NULL the directory of `path`. No file is read. The caller frees the result.
 */
char *repair_base_directory(const char *directory, const char *path);

/* Return whether `a` is later than `b`. */
bool repair_is_later(struct timespec a, struct timespec b);

/*
 * Return whether a file may have been edited after a set with the mtime `set_time` was written.
 * That is the case if its mtime is later, or is equal and its ctime is no later.
 */
bool repair_is_newer(const struct stat *file, struct timespec set_time);

/*
 * Return whether a file may have been edited after the set was written, by a program that then
 * restored its mtime. Such a write changes the ctime, which corruption on the disk does not.
 */
bool repair_may_be_edited(const struct stat *file, struct timespec set_time);

/* Report that `count` differing files are newer than the set, and what to do. Silent for 0. */
void repair_log_newer(const char *set, size_t count);

/* Write one result row. --quiet suppresses the verdict "OK". */
void repair_write_verdict(const struct repair_config *config, struct out *out, const char *verdict,
			  const char *path);

#endif
