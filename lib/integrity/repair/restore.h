/*
 * A file that a repair puts in the place of a damaged or lost one, in one step, with its mode,
 * owner, times and extended attributes. The damaged one keeps another name, NAME.damaged.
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
#include "os/file.h"

struct restore {
	struct file_replace file; /* write into its fd */
	/*
	 * The damaged file once it is kept, also where the commit failed after that; NULL: there
	 * is none. Who takes it sets this to NULL.
	 */
	char *copy;
	bool is_linked; /* a symbolic link has led to it */
	char path[PATH_MAX]; /* the target, symbolic links followed */
	struct stat old; /* private; zeros: there was none */
	struct timespec mtime; /* private */
};

/* Whether a file is another one, or was written, between the two. Links to it may have changed. */
bool restore_has_changed(const struct stat *a, const struct stat *b);

struct restore_target {
	const char *path;
	const char
		*directory; /* where the names of the set start: path begins with it, if at all */
	const struct stat *seen; /* what was found damaged; zeros: there was no file */
	struct timespec set_time; /* mtime of the set */
	/* Where there is no file: */
	const char *renamed; /* what has its mode and owner, or NULL */
	const char *set; /* else it is open to nobody who may not read this file of its set */
};

/*
 * Return the mtime for a repaired file: that of `old` (all zeros if the file was missing), but
 * never later than the set's, or the next repair would take the file for an edited one.
 */
struct timespec restore_mtime(const struct stat *old, struct timespec set_time);

/*
 * For a file from which others can be restored, as it tells what is in them: opens it to nobody who
 * may not read all of them, or warns.
 */
void restore_restrict(int fd, const char *path, const struct stat *files, size_t count);

/* Whether a part of the path below `folder` is a symbolic link. */
bool restore_is_linked(const char *path, const char *directory);

/*
 * Makes the folders that lead to a lost file. Follows no link below the folder but those of this
 * user and root: whoever makes one chooses where is written. Refuses a file that is not the one
 * that was seen. Release it also after an error.
 */
int restore_open(struct restore *r, const struct restore_target *target, struct err *err)
	__attribute__((warn_unused_result));
/* Replaces nothing that was written, or came there, since `old`, or that is open for writing. */
int restore_commit(struct restore *r, struct err *err) __attribute__((warn_unused_result));

/*
 * Take ownership of r->copy, to pass it to restore_finish_copies. Return NULL if there is no copy,
 * or if --purge must spare it because a link led to it or its size suggests an edit.
 */
char *restore_detach_copy(struct restore *r, const struct repair_config *config);
void restore_release(struct restore *r);

/*
 * At the end of a repair: removes the damaged copies where that was asked for and nothing needs
 * them any more, else says what they are called. `subject` is what was repaired. Frees them all.
 */
void restore_finish_copies(char **copies, size_t count, bool is_purging, bool is_intact,
			   const char *subject);

#endif
