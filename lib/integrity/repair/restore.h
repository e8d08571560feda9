/*
 * Replaces a damaged or lost file with a repaired one. The damaged original is kept as
 * NAME.damaged, or NAME.damaged-N if that name is taken. The replacement is atomic if the original
 * can be hard-linked; otherwise the name is briefly missing.
 *
 * The mode, owner, timestamps and extended attributes are preserved where possible. Set-user-ID
 * bits and file capabilities are dropped, and the mtime is limited by restore_mtime.
 *
 *	restore_open(&r, &place, &err);
 *	...fd_write(r.file.fd, ...)...
 *	restore_commit(&r, &err);
 *	restore_release(&r);
 */
#ifndef INTEGRITY_REPAIR_RESTORE_H
#define INTEGRITY_REPAIR_RESTORE_H

#include <limits.h>
#include <stdbool.h>
#include <stddef.h>
#include <sys/stat.h>

#include "base/err.h"
#include "integrity/repair/repair_rules.h"
#include "integrity/scan/file_access.h"
#include "os/file.h"

struct restore {
	struct file_replace file; /* write the new contents to file.fd */
	/*
	 * Path of the damaged original once it has been kept, even if the commit then failed;
	 * otherwise NULL. Use restore_detach_copy to take ownership.
	 */
	char *copy;
	bool is_linked; /* the path includes a symbolic link */
	char path[PATH_MAX]; /* the target, with symbolic links resolved */
	struct stat written; /* set by restore_commit: the replacement, before it got its name */
	bool discards_original; /* may be set before restore_commit: do not keep NAME.damaged */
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
	const char *path;
	const char *directory; /* base directory of the set; normally a prefix of path */
	const struct stat *seen; /* the file when it was verified; zeros if it was missing */
	struct timespec set_time; /* mtime of the set */
	/*
	 * If not NULL, the access that the contents had when they were intact. The replacement gets
	 * this owner and grants no more than this, and missing directories get mode 0700.
	 */
	const struct file_access *access;
	/* Used only if `access` is NULL: */
	const char
		*renamed; /* for a missing file: a copy to take the mode and owner from, or NULL */
	const char *set; /* a file of the set; limits the access to a missing or substituted file */
};

/*
 * Return the mtime for a repaired file: the earlier of the mtime in `old` and set_time, so that the
 * next repair does not take the file for an edited one. If the file was missing, `old` is all zeros
 * and the result is set_time.
 */
struct timespec restore_mtime(const struct stat *old, struct timespec set_time);

/*
 * Restrict the mode of a recovery file so that it grants its group and others no more access than
 * each of `files`, whose contents it reveals. Log a warning on failure.
 */
void restore_restrict(int fd, const char *path, const struct stat *files, size_t count);

/*
 * If root has created the file `fd` in another user's directory, and that user owns all of `files`,
 * whose contents it reveals, give it to that user, whose own runs must be able to read it.
 */
void restore_hand_over(int fd, int dir_fd, const struct stat *files, size_t count);

/* Return whether any component of `path` below `directory` is a symbolic link. */
bool restore_is_linked(const char *path, const char *directory);

/*
 * Open a replacement for target->path, creating missing parent directories. Call restore_release
 * even after a failure. Return 0 or a negative errno, including:
 *
 * - -EPERM if the path below the base directory has a symbolic link that is owned by neither the
 *   current user nor root, because the link's owner could redirect the write;
 * - -EAGAIN if the file no longer matches target->seen.
 */
int restore_open(struct restore *r, const struct restore_target *target, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Return 0, or a negative errno if a file of an archive may not be replaced: its name is a symbolic
 * link or a special file, or its path has an untrusted link.
 */
int restore_check_listed(const char *path, struct err *err) __attribute__((warn_unused_result));

/* Like restore_open, but return -EAGAIN if such a link has appeared since restore_check_listed. */
int restore_open_listed(struct restore *r, const struct restore_target *target, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Sync the replacement, keep the damaged original, and move the replacement into place. Return 0,
 * -EAGAIN if the target was written or created since restore_open, -EBUSY if a process is known to
 * have it open for writing (see writers.h), or another negative errno.
 */
int restore_commit(struct restore *r, struct err *err) __attribute__((warn_unused_result));

/*
 * Take ownership of r->copy, to pass it to restore_finish_copies. Return NULL if there is no copy,
 * or if --purge must spare it because a link led to it or its size or ctime suggests an edit.
 */
char *restore_detach_copy(struct restore *r, const struct repair_config *config);

/* Free the resources of `r`, and discard the replacement unless it was committed. */
void restore_release(struct restore *r);

/*
 * Finish a repair. If is_purging and is_intact are both set, delete the damaged originals in
 * `copies`; otherwise log that they were kept. `subject` names the set in messages. Frees the array
 * and its strings.
 */
void restore_finish_copies(char **copies, size_t count, bool is_purging, bool is_intact,
			   const char *subject);

/*
 * If `path` has the form of a damaged original (NAME.damaged or NAME.damaged-N), return the length
 * of NAME, and set *is_cut if NAME is so long that it may have been shortened. Otherwise return 0.
 */
size_t restore_original_size(const char *path, bool *is_cut);

#endif
