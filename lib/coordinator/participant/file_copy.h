/*
 * Copies the new contents of a file to a staging file in the same directory.
 */
#ifndef COORDINATOR_PARTICIPANT_FILE_COPY_H
#define COORDINATOR_PARTICIPANT_FILE_COPY_H

#include <stdatomic.h>

#include "base/err.h"

struct file_copy {
	const char *source; /* a path; a pipe is allowed */
	int dir_fd;
	const char *staged, *target; /* names in dir_fd */
	const atomic_bool *is_stopped; /* cancellation flag, or NULL */
};

/*
 * Create the file `staged` with the contents of the source, and sync it. It gets the permissions of
 * the target if that is a regular file, and otherwise the mode of the source, without set-ID bits.
 *
 * The call blocks. Return 0, -EEXIST if `staged` exists, -ECANCELED once *is_stopped is set,
 * -EACCES if the copy could expose the source to another user, or another negative errno. After a
 * failure the caller removes `staged`.
 */
int file_copy(const struct file_copy *c, struct err *err) __attribute__((warn_unused_result));

#endif
