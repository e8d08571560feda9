/*
 * Copies the new contents of a file to a staging file in the same directory, while a file:
 * participant prepares. The commit later renames the staging file to the real name.
 */
#ifndef TPC_COORD_PARTICIPANT_FILE_FILE_COPY_H
#define TPC_COORD_PARTICIPANT_FILE_FILE_COPY_H

#include "base/err.h"
#include "core/txn/file_changes.h"
#include "bin/tpc-coord/participant/file/file_sources.h"

/* A condition that long operations poll. They fail with -ECANCELED once it is true. */
struct file_cancel {
	bool (*is_requested)(void *arg);
	void *arg;
};

/* Copy the remaining bytes of `from` to `to`. Return 0 or a negative errno. */
[[nodiscard]] int file_copy_bytes(int from, int to, const struct file_cancel *cancel);

enum {
	FILE_SYNCS_MAX = 64
};

/* Copies that are on their way to the disk. One commit of the journal serves all of them. */
struct file_syncs {
	int fds[FILE_SYNCS_MAX];
	size_t count;
};

/* Sync and close the copies. Return `r` if it is negative, and otherwise 0 or a negative errno. */
[[nodiscard]] int file_syncs_end(struct file_syncs *s, int r, struct err *err);

struct file_copy {
	struct file_syncs *syncs; /* the caller ends it */
	const struct file_change *change; /* a put whose owner has been resolved */
	int dir_fd;
	const char *staged, *target; /* names in dir_fd; target is NULL in a new directory */
	const struct file_cancel *cancel;
	struct file_sources *sources; /* required if the change has a source path */
};

/*
 * Create the file `staged` with the contents of the source, and add it to `syncs`. The call
 * blocks.
 *
 * If the target is a regular file, the copy inherits its permissions. Otherwise the copy gets the
 * source's mode without the set-ID and sticky bits. In that case, the group gets no more access
 * than other users if the copy and the source have different groups, or if the copy has an ACL.
 * The options of the change override the mode and the owner, and fail if they cannot be applied.
 * Replacing a link or losing an attribute is logged.
 *
 * Return 0 or a negative errno, including those of file_sources_read and:
 *
 * -EEXIST     `staged` already exists
 * -ECANCELED  the copy was canceled
 * -EACCES     the target's permissions are unsafe to inherit: other users can write to the
 *             directory, and the target is readable by more users than the source or may have been
 *             planted (see permissions_inherit); or the change has no mode, and the target is a
 *             link to a file that has fewer readers than the copy would have
 *
 * After a failure, the caller removes `staged`.
 */
[[nodiscard]] int file_copy(const struct file_copy *c, struct err *err);

/*
 * Return whether two entries of dir_fd are regular files with the same contents, mode and owner.
 * Return false after any error, or if the comparison is canceled.
 */
bool file_copy_is_identical(int dir_fd, const char *staged, const char *target,
			    const struct file_cancel *cancel);

#endif
