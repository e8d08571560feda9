/*
 * Repairs one file of an archive with contents that the caller supplies, from a PAR2 set or from
 * another copy of the tree. This module has the steps that both sources share: deciding whether the
 * file may be replaced, checking the new contents, and moving them into place.
 */
#ifndef CKCHECK_RECOVERY_FILE_REPAIR_H
#define CKCHECK_RECOVERY_FILE_REPAIR_H

#include <sys/stat.h>

#include "base/err.h"
#include "bin/ckcheck/recovery/recovery_repair.h"
#include "bin/ckcheck/repair/aliases.h"
#include "bin/ckcheck/repair/directory_batch.h"

struct file_repair {
	struct manifest_edit *lines;
	const struct recovery_repair_options *options;
	const struct aliases *aliases;
	const char *recovery; /* the directory for replaced versions; NULL: MANIFEST.damaged */
	struct repair_target *targets; /* all of them, because one may be a hard link to another */
	size_t target_count;
	struct directory_batch *directories; /* for new ones; NULL: sync each at once */
	bool has_foreign_copy; /* result: the source of a new copy belongs to another user */
	bool has_distrusted; /* result: a repair was refused because authority_check has failed */
	struct pending_file *pending; /* private: the files that wait for file_repair_flush */
	size_t pending_count, pending_max; /* private */
	uint64_t pending_bytes; /* private */
};

struct repair_candidate {
	struct repair_target *target;
	struct stat seen; /* set by file_repair_examine; zeros if the file is missing */
	const struct stat *donor; /* the file of another copy that has the contents, or NULL */
	int donor_fd; /* of that file */
	bool is_verified; /* the contents come from memory, where they have been checked */
	char *saved; /* set by file_repair_replace: the old version, or NULL; the caller frees it */
};

/* Write the new contents to the empty file `fd`. Return 0 or a negative errno. */
typedef int file_repair_fill_fn(void *context, int fd, struct err *err);

/*
 * Read and judge candidate->target. Return true if it is to be repaired, or else set its outcome.
 */
bool file_repair_examine(struct file_repair *repair, struct repair_candidate *candidate);

/*
 * Check the open file against every line of the listed one. Return 0, -ENODATA if it differs, or
 * another negative errno.
 */
[[nodiscard]] int file_repair_check(const struct manifest_edit *edit,
				    const struct manifest_edit_line *line, int fd, struct err *err);

/*
 * Replace an examined file with what `fill` writes, if that matches the manifest, and record the
 * repair. Return 0, or a negative errno for file_repair_fail.
 *
 * A missing file with a donor may get its name and its outcome only in file_repair_flush.
 */
[[nodiscard]] int file_repair_replace(struct file_repair *repair,
				      struct repair_candidate *candidate, file_repair_fill_fn *fill,
				      void *context, struct err *err);

/* Commit the files that file_repair_replace has deferred, and set their outcomes. */
void file_repair_flush(struct file_repair *repair);

/* Revoke the repair of a missing file whose name may not be durable, and log the reason. */
void file_repair_revoke(struct file_repair *repair, struct repair_target *target, int error);

/* Log a failed repair, and set the outcome. */
void file_repair_fail(const struct file_repair *repair, struct repair_target *target, int error,
		      const struct err *err);

/* Return the deepest directory above `path` that exists. The caller frees it. */
char *file_repair_directory(const struct subtree *tree, const char *path);

#endif
