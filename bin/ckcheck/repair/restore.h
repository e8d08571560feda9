/*
 * Replaces a damaged or lost file with a repaired one. The damaged original is kept as
 * NAME.damaged, or NAME.damaged-N if that name is taken. The replacement is atomic if the original
 * can be hard-linked; otherwise the name is briefly missing.
 *
 * restore_access.h decides the permissions of the new file, and restore_mtime its mtime. No
 * symbolic link is followed, and only restore_symlink replaces one.
 *
 *	restore_open(&r, &place, &err);
 *	...fd_write(r.file.fd, ...)...
 *	restore_commit(&r, &err);
 *	restore_release(&r);
 */
#ifndef CKCHECK_REPAIR_RESTORE_H
#define CKCHECK_REPAIR_RESTORE_H

#include <stddef.h>
#include <sys/stat.h>

#include "base/err.h"
#include "os/fs/file.h"
#include "bin/ckcheck/repair/directory_batch.h"
#include "bin/ckcheck/repair/repair_rules.h"
#include "bin/ckcheck/repair/restore_access.h"
#include "bin/ckcheck/scan/subtree.h"

struct restore {
	struct file_replace file; /* write the new contents to file.fd */
	/*
	 * Path of the damaged original once it has been kept, even if the commit then failed;
	 * otherwise NULL. Use restore_detach_copy to take ownership.
	 */
	char *copy;
	struct stat written; /* set by restore_commit: the replacement, before it got its name */
	bool discards_original; /* may be set before restore_commit: do not keep NAME.damaged */
	const struct subtree *tree; /* private */
	char *path; /* private */
	struct stat old; /* private; zeros if the file was missing */
	struct timespec mtime; /* private */
	bool may_be_edited; /* private; see repair_may_be_edited */
};

/*
 * Return whether the file was replaced or written between two stat calls. The ctime is ignored,
 * because adding or removing a hard link changes it.
 */
bool restore_has_changed(const struct stat *a, const struct stat *b);

struct restore_target {
	const struct subtree *tree;
	const char *path;
	const struct stat *seen; /* the file when it was verified; zeros if it was missing */
	struct timespec set_time; /* mtime of the set */
	struct directory_batch *directories; /* of missing files; NULL: sync each at once */
	/* For a file that will join a batch: the latest file of that batch, or NULL. */
	const struct restore *previous;
	bool is_quiet; /* do not warn of new directories */
	struct restore_evidence
		evidence; /* with a recorded access, new directories get mode 0700 */
};

/*
 * Return the mtime for a repaired file: the earlier of the mtime in `old` and set_time, so that the
 * next repair does not take the file for an edited one. If the file was missing, `old` is all zeros
 * and the result is set_time.
 */
struct timespec restore_mtime(const struct stat *old, struct timespec set_time);

/*
 * Return 0, or a negative errno if the file may not be replaced now: it is not regular, its path
 * has a symbolic link, or a process has it open for writing. This saves the work of a repair that
 * restore_open or restore_commit would refuse.
 */
[[nodiscard]] int restore_check(const struct subtree *tree, const char *path, struct err *err);

/*
 * Open a replacement for target->path, creating missing parent directories. Call restore_release
 * even after a failure. Return 0, -EAGAIN if the file no longer matches target->seen, or another
 * negative errno.
 */
[[nodiscard]] int restore_open(struct restore *r, const struct restore_target *target,
			       struct err *err);

/*
 * Set the times of the replacement, and r->written. restore_commit does this itself; call it only
 * to pass r->file to file_batch.h instead. Return 0 or a negative errno.
 */
[[nodiscard]] int restore_finish_writing(struct restore *r, struct err *err);

/*
 * Sync the replacement, keep the damaged original, and move the replacement into place. Return 0,
 * -EAGAIN if the target was written or created since restore_open, -EBUSY if a process is known to
 * have it open for writing (see writers.h), or another negative errno.
 */
[[nodiscard]] int restore_commit(struct restore *r, struct err *err);

/*
 * Take ownership of r->copy, to pass it to restore_finish_copies. Return NULL if there is no copy,
 * or if --purge must spare it because its size or ctime suggests an edit.
 */
char *restore_detach_copy(struct restore *r, const struct repair_config *config);

/* Free the resources of `r`, and discard the replacement unless it was committed. */
void restore_release(struct restore *r);

/*
 * Make `path` a symbolic link to `target`, creating missing parent directories. Only another link
 * is replaced, and its target is logged. If `recorded` has an owner, the link is created with that
 * identity. Return 0, -EPERM if the caller cannot assume it, -EEXIST if a file of another type has
 * the name, or another negative errno.
 */
[[nodiscard]] int restore_symlink(const struct subtree *tree, const char *path, const char *target,
				  const struct file_access *recorded, struct err *err);

/*
 * Finish a repair. If `removes` is set, delete the damaged originals in
 * `copies`; otherwise log that they were kept. `subject` names the set in messages. Frees the array
 * and its strings.
 */
void restore_finish_copies(const struct subtree *tree, char **copies, size_t count, bool removes,
			   const char *subject);

/*
 * If `path` has the form of a damaged original (NAME.damaged or NAME.damaged-N), return the length
 * of NAME, and set *is_cut if NAME is so long that it may have been shortened. Otherwise return 0.
 */
size_t restore_original_size(const char *path, bool *is_cut);

#endif
