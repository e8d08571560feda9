/*
 * Copies the new contents of a file to a staging file in the same directory.
 */
#ifndef COORDINATOR_PARTICIPANT_FILE_FILE_COPY_H
#define COORDINATOR_PARTICIPANT_FILE_FILE_COPY_H

#include <stdatomic.h>

#include "base/err.h"

struct file_copy {
	const char *source; /* a path; a pipe is allowed */
	int dir_fd;
	const char *staged, *target; /* names in dir_fd */
	const atomic_bool *is_stopped; /* cancellation flag, or NULL */
};

/*
 * Create the file `staged` with the contents of the source, and sync it. The call blocks.
 *
 * If the target is a regular file, the copy inherits its permissions. Otherwise the copy gets the
 * source's mode without the set-ID and sticky bits, or 0600 if the source is not a regular file. In
 * that case, the group gets no more access than other users if the copy and the source have
 * different groups, or if either has an ACL.
 *
 * Return 0 or a negative errno, including:
 *
 * -EEXIST     `staged` already exists
 * -ECANCELED  *is_stopped was set
 * -EACCES     the target's permissions are unsafe to inherit: other users can write to the
 *             directory, and the target is readable by more users than the source or may have been
 *             planted (see permissions_inherit)
 *
 * After a failure, the caller removes `staged`.
 */
int file_copy(const struct file_copy *c, struct err *err) __attribute__((warn_unused_result));

#endif
